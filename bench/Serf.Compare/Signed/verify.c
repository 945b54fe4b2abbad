/* The least that a signature can cost a node. Prints the microseconds of CPU time for one verification with libsodium. */
#include <sodium.h>
#include <stdio.h>
#include <time.h>

enum { COUNT = 5000, MESSAGE_SIZE = 128 };

/* All differ, as those of events do: with a single signature, the processor would predict every branch. */
static unsigned char messages[COUNT][MESSAGE_SIZE], signatures[COUNT][crypto_sign_BYTES];

int main(void) {
    unsigned char public_key[crypto_sign_PUBLICKEYBYTES], secret_key[crypto_sign_SECRETKEYBYTES];
    if (sodium_init() < 0 || crypto_sign_keypair(public_key, secret_key) != 0) {
        fputs("verify: libsodium has made no key\n", stderr);
        return 1;
    }

    randombytes_buf(messages, sizeof messages);
    for (int index = 0; index < COUNT; index++) {
        crypto_sign_detached(signatures[index], NULL, messages[index], MESSAGE_SIZE, secret_key);
    }

    clock_t start = clock();
    for (int index = 0; index < COUNT; index++) {
        if (crypto_sign_verify_detached(signatures[index], messages[index], MESSAGE_SIZE, public_key) != 0) {
            fputs("verify: a signature is wrong\n", stderr);
            return 1;
        }
    }

    printf("%.2f\n", (clock() - start) * 1e6 / CLOCKS_PER_SEC / COUNT);
    return 0;
}

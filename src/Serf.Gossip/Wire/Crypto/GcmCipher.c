/*
 * AES-GCM for GcmCipher.cs in the static program: OpenSSL's block cipher and GCM mode, called directly.
 *
 * OpenSSL's usual interface (EVP) finds ciphers through tables that name every algorithm of the library. The linker
 * follows these tables, which adds 1 to 6 MB depending on OpenSSL's version. The functions below add 50 KB and have
 * the same names from OpenSSL 3.0 on. Those without a public header are declared here; if one of them disappears, the
 * program does not link.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/aes.h>
#include <openssl/modes.h>
#include <openssl/opensslv.h>

#define TAG_SIZE 16
#define NONCE_SIZE 12

typedef int set_key_f(const uint8_t *key, int bits, AES_KEY *schedule);
typedef void encrypt_f(const uint8_t *in, uint8_t *out, const AES_KEY *schedule);
typedef void encrypt_blocks_f(const uint8_t *in, uint8_t *out, size_t blocks, const void *schedule, const uint8_t *counter);

/* vpaes: SIMD instructions, in constant time, for processors without instructions for AES. */
set_key_f vpaes_set_encrypt_key;
encrypt_f vpaes_encrypt;

/* Instructions of the processor. OpenSSL looks for them before main. */
#if defined(__x86_64__)
extern uint32_t OPENSSL_ia32cap_P[];
#define HAS_AES (OPENSSL_ia32cap_P[1] & (UINT32_C(1) << 25))
#define HAS_SIMD (OPENSSL_ia32cap_P[1] & (UINT32_C(1) << 9))
#define aes_set_key aesni_set_encrypt_key
#define aes_encrypt aesni_encrypt
#define aes_encrypt_blocks aesni_ctr32_encrypt_blocks
#elif defined(__aarch64__)
extern uint32_t OPENSSL_armcap_P;
#define HAS_AES (OPENSSL_armcap_P & (UINT32_C(1) << 2))
#define HAS_SIMD (OPENSSL_armcap_P & (UINT32_C(1) << 0))
#define aes_set_key aes_v8_set_encrypt_key
#define aes_encrypt aes_v8_encrypt
#define aes_encrypt_blocks aes_v8_ctr32_encrypt_blocks
#else
#error "GcmCipher.c knows x86-64 and arm64"
#endif

set_key_f aes_set_key;
encrypt_f aes_encrypt;
encrypt_blocks_f aes_encrypt_blocks;

struct cipher {
    AES_KEY schedule;
    ctr128_f encrypt_blocks;
    GCM128_CONTEXT *gcm;
};

/*
 * gcm128.c takes its memory from these two. OpenSSL's own versions lead to its error texts and thread support.
 */
void *CRYPTO_malloc(size_t size, const char *file, int line)
{
    (void)file;
    (void)line;
    return malloc(size);
}

void CRYPTO_clear_free(void *memory, size_t size, const char *file, int line)
{
    (void)file;
    (void)line;
    if (memory != NULL) {
        explicit_bzero(memory, size);
        free(memory);
    }
}

const char *serf_cipher_library(void)
{
    return OPENSSL_FULL_VERSION_STR;
}

void serf_cipher_free(struct cipher *cipher)
{
    if (cipher != NULL) {
        CRYPTO_gcm128_release(cipher->gcm);
        CRYPTO_clear_free(cipher, sizeof *cipher, NULL, 0);
    }
}

/* NULL without memory. The key has 16, 24 or 32 bytes. */
struct cipher *serf_cipher_new(const uint8_t *key, int32_t size)
{
    struct cipher *cipher = calloc(1, sizeof *cipher);
    if (cipher == NULL) {
        return NULL;
    }

    encrypt_f *encrypt;
    if (HAS_AES) {
        aes_set_key(key, size * 8, &cipher->schedule);
        encrypt = aes_encrypt;
        cipher->encrypt_blocks = aes_encrypt_blocks;
    } else if (HAS_SIMD) {
        vpaes_set_encrypt_key(key, size * 8, &cipher->schedule);
        encrypt = vpaes_encrypt;
    } else {
        AES_set_encrypt_key(key, size * 8, &cipher->schedule);
        encrypt = AES_encrypt;
    }

    cipher->gcm = CRYPTO_gcm128_new(&cipher->schedule, (block128_f)encrypt);
    if (cipher->gcm == NULL) {
        serf_cipher_free(cipher);
        return NULL;
    }

    return cipher;
}

static int begin(struct cipher *cipher, const uint8_t *nonce, const uint8_t *associated, int32_t associated_size)
{
    CRYPTO_gcm128_setiv(cipher->gcm, nonce, NONCE_SIZE);
    return associated_size == 0 || CRYPTO_gcm128_aad(cipher->gcm, associated, (size_t)associated_size) == 0;
}

/* Encrypts in place and writes the tag. 1 on success. */
int32_t serf_cipher_seal(struct cipher *cipher, const uint8_t *nonce, const uint8_t *associated,
                         int32_t associated_size, uint8_t *text, int32_t size, uint8_t *tag)
{
    if (!begin(cipher, nonce, associated, associated_size)) {
        return 0;
    }

    int status = cipher->encrypt_blocks != NULL
        ? CRYPTO_gcm128_encrypt_ctr32(cipher->gcm, text, text, (size_t)size, cipher->encrypt_blocks)
        : CRYPTO_gcm128_encrypt(cipher->gcm, text, text, (size_t)size);
    CRYPTO_gcm128_tag(cipher->gcm, tag, TAG_SIZE);
    return status == 0;
}

/* Decrypts; text and plain may be the same. 1 if the tag fits; otherwise the plaintext is wiped. */
int32_t serf_cipher_open(struct cipher *cipher, const uint8_t *nonce, const uint8_t *associated,
                         int32_t associated_size, const uint8_t *text, uint8_t *plain, int32_t size, const uint8_t *tag)
{
    if (!begin(cipher, nonce, associated, associated_size)) {
        return 0;
    }

    int status = cipher->encrypt_blocks != NULL
        ? CRYPTO_gcm128_decrypt_ctr32(cipher->gcm, text, plain, (size_t)size, cipher->encrypt_blocks)
        : CRYPTO_gcm128_decrypt(cipher->gcm, text, plain, (size_t)size);
    if (CRYPTO_gcm128_finish(cipher->gcm, tag, TAG_SIZE) != 0 || status != 0) {
        explicit_bzero(plain, (size_t)size);
        return 0;
    }

    return 1;
}

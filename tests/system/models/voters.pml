/*
 * One key of `serf once` while its voters change (docs/protocol/once.md#changing-the-voters).
 * The sets are {0 1 2}, {0 1 2 3} and {1 2 3}. A step that a process may skip stands for a lost message,
 * or for a node that is down.
 *
 *   -DREPLACE      the sets are {0 1 2}, {1 2} and {1 2 3}: a voter that has stopped is replaced
 *   -DRETURN       the sets are {0 1 2}, {1 2} and {0 1 2}: it is added again, with its old votes
 *   -DNO_HANDOVER  a voter is ready as soon as it knows the new set
 *   -DNO_SEAL      a voter hands over its votes while it still votes in the previous set
 */
#define NODES 4
#define EPOCHS 3
#if defined(REPLACE)
#define SET(e) ((e) == 1 -> 7 : ((e) == 2 -> 6 : 14))
#elif defined(RETURN)
#define SET(e) ((e) == 2 -> 6 : 7)
#else
#define SET(e) ((e) == 1 -> 7 : ((e) == 2 -> 15 : 14))
#endif
#define HAS(nodes, n) (((nodes) >> (n)) & 1)
#define COUNT(nodes) (HAS(nodes, 0) + HAS(nodes, 1) + HAS(nodes, 2) + HAS(nodes, 3))
#define IS_MAJORITY(nodes, e) (2 * COUNT(nodes) > COUNT(SET(e)))
#define VOTES(n, e) (HAS(SET(e), n) && known[n] == e && ready[n] == e)
#define VOTING(e) (VOTES(0, e) | VOTES(1, e) << 1 | VOTES(2, e) << 2 | VOTES(3, e) << 3)

byte decided = 1;
byte known[NODES] = 1;
byte ready[NODES] = 1;
byte promised[NODES], accepted[NODES], winner[NODES];
byte starts;

inline choose(n) {
    if
    :: n = 0
    :: n = 1
    :: n = 2
    :: n = 3
    fi
}

/* Single-decree Paxos. The number of the call is also its ballot. */
proctype call(byte me) {
    byte epoch, n, granted, latest, value = me;

    epoch = decided;
    do
    :: atomic {
        choose(n);
        if
        :: VOTES(n, epoch) && promised[n] <= me ->
            promised[n] = me;
            granted = granted | 1 << n;
            if
            :: accepted[n] > latest -> latest = accepted[n]; value = winner[n]
            :: else
            fi
        :: else
        fi;
        n = 0
    }
    :: atomic { IS_MAJORITY(granted, epoch) -> granted = 0; latest = 0; break }
    od;
    do
    :: atomic {
        choose(n);
        if
        :: VOTES(n, epoch) && promised[n] <= me ->
            promised[n] = me; accepted[n] = me; winner[n] = value;
            granted = granted | 1 << n
        :: else
        fi;
        n = 0
    }
    :: atomic { IS_MAJORITY(granted, epoch) -> starts = starts + (value == me); assert(starts <= 1); break }
    od
}

inline fetch(from) {
    promised[me] = (promised[from] > promised[me] -> promised[from] : promised[me]);
    if
    :: accepted[from] > accepted[me] -> accepted[me] = accepted[from]; winner[me] = winner[from]
    :: else
    fi
}

#ifdef NO_SEAL
#define IS_SEALED(n) true
#else
#define IS_SEALED(n) (known[n] == known[me])
#endif

#define IS_SOURCE(n) (HAS(SET(known[me] - 1), n) && IS_SEALED(n))

/* The votes of a sealed source stay as they are, or become later ones. So a fetch can be one step. */
proctype voter(byte me) {
    byte n, skipped, fetched;

    do
    :: atomic { known[me] < decided -> known[me] = decided }
    :: atomic {
        ready[me] < known[me] && HAS(SET(known[me]), me) ->
#ifdef NO_HANDOVER
        ready[me] = known[me]
#else
        choose(skipped);
        if
        :: VOTES(skipped, known[me]) -> fetch(skipped); ready[me] = known[me]
        :: true ->
            for (n : 0 .. NODES - 1) { fetched = fetched | (n != skipped && IS_SOURCE(n)) << n }
            if
            :: 2 * COUNT(fetched) >= COUNT(SET(known[me] - 1)) ->
                for (n : 0 .. NODES - 1) {
                    if
                    :: HAS(fetched, n) -> fetch(n)
                    :: else
                    fi
                }
                ready[me] = known[me]
            :: else
            fi
        fi;
        n = 0; skipped = 0; fetched = 0
#endif
    }
    od
}

/* The next set is decided like a key, so it needs a majority of voters that are ready. */
init {
    atomic { run call(1); run call(2); run voter(0); run voter(1); run voter(2); run voter(3) }
    do
    :: atomic { decided < EPOCHS && IS_MAJORITY(VOTING(decided), decided) -> decided++ }
    od
}

/*
 * The set of voters while up to six lasting servers stop, start and retire in any order
 * (docs/protocol/once.md#which-change). Whenever a majority of the servers is up and the voters have nothing left to
 * do, a majority of them votes. voters.pml has the votes themselves.
 *
 *   -DSHRINK_AT_STOP  a voter that stops is removed
 *   -DNO_WAIT         a voter stops before enough others have fetched the votes
 *   -DNO_ABSENT_ADD   a server that is down does not take a free place
 */
#define BIT(n) (1 << (n))
#define HAS(nodes, n) (((nodes) >> (n)) & 1)
#define COUNT(s) (HAS(s, 0) + HAS(s, 1) + HAS(s, 2) + HAS(s, 3) + HAS(s, 4) + HAS(s, 5))
#define IS_MAJORITY(nodes, of) (2 * COUNT((nodes) & (of)) > COUNT(of))

byte servers = 63, up = 63;
byte set = 31, previous = 31, ready = 31;

#define WORKS IS_MAJORITY(up & ready, set)
#define IS_FULL (COUNT(set) == 5)
#define SPARES (servers & ~set)
#define RETIRED (set & ~servers)
#define UNREADY (set & up & ~ready)
#define MAY_FETCH (UNREADY && ((set & up & ready) || IS_MAJORITY(up, previous)))
#define IS_SETTLED (!IS_MAJORITY(~ready, set) || !UNREADY)
#define MAY_ADD_LIVE (!IS_FULL && (SPARES & up))
#define MUST_REPLACE (IS_FULL && RETIRED && (SPARES & up) && COUNT(set & servers & up) < 3)
#ifdef NO_ABSENT_ADD
#define MAY_ADD_ABSENT false
#else
#define MAY_ADD_ABSENT (!IS_FULL && SPARES && 2 * COUNT(set & up) > COUNT(set) + 1)
#endif
#define IS_CHANGE_DUE (RETIRED || MAY_ADD_LIVE || MAY_ADD_ABSENT)

inline change(n) {
    previous = set;
    set = set ^ BIT(n);
    ready = 0
}

#ifdef NO_WAIT
#define IS_NEEDED (IS_MAJORITY(up, set) && IS_CHANGE_DUE)
#else
#define IS_NEEDED (!IS_SETTLED || (IS_MAJORITY(up, set) && IS_CHANGE_DUE))
#endif

/* The voters decide a retirement, so the operator keeps a majority of the remaining servers up until it is through. */
#define IS_RETIRING (RETIRED || (up & ~servers))

proctype server(byte me) {
    do
    :: d_step { HAS(servers & ~up, me) -> up = up | BIT(me) }
    :: d_step {
        HAS(servers & up, me) && !(HAS(set | previous, me) && IS_NEEDED) &&
            (!IS_RETIRING || IS_MAJORITY(up & ~BIT(me), servers)) ->
#ifdef SHRINK_AT_STOP
        if
        :: HAS(set, me) && WORKS && COUNT(set) > 1 -> change(me); ready = set & up
        :: else
        fi;
#endif
        up = up & ~BIT(me)
    }
    :: d_step {
        HAS(servers, me) && !IS_RETIRING && WORKS && IS_MAJORITY(up, servers & ~BIT(me)) -> servers = servers & ~BIT(me)
    }
    :: d_step { HAS(up & ~servers & ~set, me) && IS_SETTLED -> up = up & ~BIT(me) }
    :: d_step { HAS(UNREADY, me) && MAY_FETCH -> ready = ready | BIT(me) }
    :: d_step { WORKS && HAS(SPARES, me) && (MAY_ADD_LIVE -> HAS(up, me) : MAY_ADD_ABSENT) -> change(me) }
    :: d_step { WORKS && !MAY_ADD_LIVE && HAS((MUST_REPLACE -> set & ~up : RETIRED), me) -> change(me) }
    od
}

init {
    atomic { run server(0); run server(1); run server(2); run server(3); run server(4); run server(5) }
    atomic { IS_MAJORITY(up, servers) && !MAY_FETCH -> assert(WORKS) }
}

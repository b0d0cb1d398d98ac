/** Interval at which a replica checks for expired keys and timeouts. It is also the length of a Raft tick. */
export const tickMs = 10;

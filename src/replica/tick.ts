/** Interval at which a node checks for expired keys and timeouts. It is also the length of a Raft tick. */
export const tickMs = 10;

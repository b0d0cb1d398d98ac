/**
 * A running count of the history rows and expired keys that range reads scan without returning. The total
 * differs between members, but its increase during one command does not, so the command can be charged for
 * that increase.
 */
export const skipped: { rows: number } = { rows: 0 };

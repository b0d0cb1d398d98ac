/**
 * Counts the history rows and expired keys that range reads pass without returning them. The total differs between members, but
 * what one command adds to it does not, so a command can count that difference as work.
 */
export const skipped: { rows: number } = { rows: 0 };

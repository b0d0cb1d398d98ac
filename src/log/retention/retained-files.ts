/** The subfolder of a data directory with the segments and snapshots that only point-in-time recovery needs. */
export const retainedFolder = "retained";

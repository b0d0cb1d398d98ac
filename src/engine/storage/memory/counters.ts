/** Counts the background work that releases memory. The counts are local to a member, and no result depends on them. */
export interface MemoryCounters {
  /** The records that defragmentation has moved. */
  movedRecords: number;
  /** The records that defragmentation could not move, for lack of a free page. */
  unmovedRecords: number;
  /** The trees of deleted collections that were queued for incremental freeing. */
  droppedTrees: number;
}

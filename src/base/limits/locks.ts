/** Locks and elections. */
export const lockLimits = {
  /** Keys with a lease below the name of one lock: each command of LOCK looks at all of them, which takes some 20 ms for so many.
   * Members check this while they apply LOCK: change it only with a later engine version. */
  lockPlacesMax: 10_000,
  /** The name stands in each key of the queue, and each command of LOCK copies them all. Checked as lockPlacesMax is. */
  lockNameBytesMax: 1_024,
  /** The holder of a lock reads its key at least this often, to notice a deletion: a thousand locks cost a thousand reads a second. */
  lockCheckMsMax: 1_000,
} as const;

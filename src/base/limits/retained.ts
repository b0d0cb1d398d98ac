/** Limits of the pools and statistics that a member keeps after their data is deleted. None affects a reply. */
export const retainedLimits = {
  /** Maximum number of empty 1 MiB pages that are kept for reuse. Others are left to the garbage collector. */
  sparePagesMax: 64,
  /** Maximum number of empty 64 KiB segments of key indexes that are kept for reuse. */
  spareSegmentsMax: 64,
  /** Maximum size of the buffer that an emptied reply writer keeps. A longer reply costs far more than its allocation. */
  spareReplyBytesMax: 1_048_576, // 1 MiB
  /** Maximum size of the buffer that an encoder of messages between members keeps for the next one. */
  spareFrameBytesMax: 1_048_576, // 1 MiB
  /** Maximum size of the buffer that BITOP keeps for its next result. It holds a bit for each of 8 million IDs. */
  spareBitopBytesMax: 1_048_576, // 1 MiB
  /** Maximum number of samples of write times for OBJECT IDLETIME: one per second for about an hour, and fewer before that. */
  writeTimesMax: 4_096,
  /** Maximum number of remembered event loop pauses. Timeouts reach back a few seconds, in which far fewer pauses fit. */
  pausesMax: 1_024,
  /**
   * Maximum number of call signatures for which the duration or memory growth is remembered. It is enough for hundreds
   * of scripts with dozens of signatures each, in under 1 MiB.
   */
  signaturesMax: 16_384,
  /** Maximum number of slot ranges that are remembered for each command with several keys. Random keys add about five per second. */
  slotSpansMax: 1_024,
  /** Maximum number of commit times that a lagging follower remembers, in a few MiB. Other entries get the time of a later one. */
  commitTimesMax: 32_768,
} as const;

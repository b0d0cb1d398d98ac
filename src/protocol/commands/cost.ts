/**
 * What a write may cost beyond the size of its request. Every write states its cost class. One whose work depends on
 * the stored data also states its growth. Both decide the results of log entries, so a change for a released command
 * needs a new engine version.
 */
export type WriteCost =
  | { readonly cost: "request" | "nested"; readonly growth?: GrowthClass }
  | { readonly cost: "copy" | "data"; readonly growth: GrowthClass };

/**
 * What bounds the CPU time of a write:
 *
 *     request   its request, or the data that it removes
 *     copy      the same, except in a transaction, where it copies a stored value of any size
 *     data      nothing: it can repeatedly create, copy or search values of any size
 *     nested    the commands that it executes, as a script or a prefix
 */
export type CostClass = WriteCost["cost"];

/**
 * How a write can make the data grow. It selects the estimate in engine/executor/growth.ts. The default is "request"
 * with the flag `denyoom`, and "none" otherwise, so a write that adds data without that flag must state it.
 */
export type GrowthClass =
  | "none"
  /** Deletes whole keys, which offsets earlier copies. */
  | "deletion"
  /** In proportion to its request. */
  | "request"
  /** Extends a string by argument 2. */
  | "append"
  /** Writes argument 3 into a string, at the byte offset in argument 2. */
  | "stringRange"
  /** Extends a string to the bit offset in argument 2. */
  | "bit"
  /** Extends a string to the last field that it writes. */
  | "bitFields"
  /** Stores the value in a payload, which may be compressed. */
  | "payload"
  /** Stores a collection that is computed from other keys. */
  | "result"
  /** Like "result", but with GET it also reads keys that it does not name. */
  | "sort"
  /** Stores a string that is computed from other strings, and may fill their gaps. */
  | "bitwise"
  /** Copies its first key to a key in any database. */
  | "copy"
  /** Moves its first key to another database. */
  | "move"
  /** Gives its first key the name in argument 2. */
  | "rename"
  /** Moves an element of any size to its second key. */
  | "element"
  /** Adds a pending entry for each stream entry that it delivers. */
  | "deliveries"
  /** Sets the position of a consumer group, and so changes later deliveries. */
  | "groupPosition"
  /** May convert a HyperLogLog to the dense encoding. */
  | "sketch"
  /** Stores a dense HyperLogLog. */
  | "denseSketch"
  /** Adds to every value that a JSON path selects. */
  | "documents"
  /** Creates a Bloom filter, or may add layers to one. */
  | "filter"
  /** Replaces functions, whose earlier growth then predicts nothing. */
  | "library"
  /** Changes what later commands refer to, so that they have no estimate. */
  | "unknown";

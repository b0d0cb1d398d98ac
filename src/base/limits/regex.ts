/**
 * Limits of regular expressions in JSONPath filters. They are enforced while applying log entries, so a change
 * needs a new engine version.
 */
export const regexLimits = {
  /** Maximum length of a pattern. It allows a choice between 1,700 UUIDs, and bounds the syntax tree. */
  regexBytesMax: 65_536, // 64 KiB
  /** Maximum nesting of groups and classes. They are parsed recursively, also at a script's deepest call. */
  regexDepthMax: 100,
  /**
   * Maximum size of a pattern with its repetitions written out: about one state for each character, class and
   * operator. It allows `.{0,65535}`, and bounds the automaton to about 10 MiB.
   */
  regexStatesMax: 150_000,
} as const;

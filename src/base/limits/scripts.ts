/** The memory and stack of one script run. Members enforce these limits while they apply entries: a change needs an engine version. */
export const scriptLimits = {
  /** Bytes of tables, closures and coroutines that one run may allocate, garbage included: about a million small tables. */
  scriptObjectBytesMax: 134_217_728, // 128 MiB
  /** Bytes of strings that one run may create. Higher than the limit for objects, because `s = s .. x` creates a string per iteration. */
  scriptStringBytesMax: 268_435_456, // 256 MiB
  /** The longest string that a script can create: the longest element of a collection. */
  scriptStringLengthMax: 8_388_608, // 8 MiB
  /** Words of all active call frames of a script: enough for the 16,384 calls that Redis allows, with Lua's largest frames. */
  scriptFrameWordsMax: 12_000_000,
  /** Words of the native stack that a script may use for nested library calls (`pcall`, metamethods) and for argument lists. Redis allows
   * 200 such calls and 8,000 arguments. */
  scriptStackWordsMax: 67_000,
  /**
   * The native stack size that a node needs: `scriptStackWordsMax`, plus space for V8 to compile a function
   * at the deepest point. Node.js provides 984 KiB, or 864 KiB on Arm.
   */
  stackBytesMin: 819_200, // 800 KiB
  /** Nesting of a JSON value, whatever `cjson.encode_max_depth` and `decode_max_depth` say. Redis runs out of Lua stack at 8,000. */
  scriptJsonDepthMax: 10_000,
  /** Bytes of the names and descriptions of the functions of one library, which are stored with its code. */
  functionMetadataBytesMax: 4_194_304, // 4 MiB
} as const;

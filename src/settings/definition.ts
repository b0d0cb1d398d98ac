/**
 * When and where a setting can change:
 *
 * - `start`: only by restarting the node.
 * - `node`: CONFIG SET changes it on the node that receives the command, until that node restarts.
 * - `cluster`: CONFIG SET changes it on all members. The value is stored in the log and survives restarts.
 */
export type Scope = "start" | "node" | "cluster";

/**
 * The definition of one setting. Its flag, environment variable, file key, CONFIG parameter and docs are
 * derived from it.
 */
export interface Definition<T> {
  /** The key in the configuration file and the name in CONFIG. A name that Redis also has means the same as there. */
  readonly name: string;
  /** Other names that CONFIG accepts. */
  readonly aliases?: readonly string[];
  readonly type: SettingType<T>;
  /** The default value, written as a user would write it. */
  readonly default: string;
  /** The maximum of a number for which Redis or etcd allows more. At startup, a higher value is lowered with a warning. */
  readonly cap?: number;
  readonly scope: Scope;
  readonly help: string;
  /**
   * Set if members that are started together cannot share the value. member-settings.ts derives theirs:
   *
   * - `listen`: each member has its own port.
   * - `socket`: each member has its own path.
   * - `announce`: each shard has its own port. The nodes of a local cluster do not take the setting.
   * - `identity`: it says who a member is or where it joins, which the launcher decides.
   * - `directory`: the launcher gives each member a subdirectory.
   */
  readonly perMember?: "listen" | "socket" | "announce" | "identity" | "directory";
  /** Whether the setting applies only to shard 0. The members of other shards have the default value. */
  readonly isHomeOnly?: true;
  /**
   * The placeholder for the value in --help. Overrides the type's placeholder. If it is a unit of time, such as
   * SECONDS, the setting also accepts durations such as 1h at startup.
   */
  readonly placeholder?: string;
  /**
   * Whether the value is hidden in errors and `kvorum config`. CONFIG GET returns a secret only if CONFIG SET
   * can change it.
   */
  readonly isSecret?: true;
  /**
   * Whether CONFIG GET omits `name` from pattern matches, so that tools for Redis do not see settings that they
   * do not know. The exact name still works. Defaults to true for a startup-only setting that has a flag.
   */
  readonly isHidden?: boolean;
}

/**
 * The syntax of a setting's value. `start` (flags, environment variables and the file) is lenient: "1.5 GiB",
 * "on". `config` (CONFIG GET and SET) follows Redis exactly, and its strings hold the raw bytes as latin1.
 */
export type Syntax = "start" | "config";

/** Parses and formats the values of one type of setting. */
export interface SettingType<T> {
  /** Describes the valid values in startup errors: "expected …, got …". */
  readonly expected: string;
  /** The placeholder for the value in --help, such as BYTES. Absent for a flag without a value. */
  readonly placeholder?: string;
  /**
   * Whether to use the configuration file's literal text even if YAML parses it as a number, so that 0123
   * keeps its leading zero.
   */
  readonly isText?: true;
  /** For a list: the text that joins the items of a YAML sequence or an array. */
  readonly separator?: string;
  /** For a list that may be written as a YAML map: the text between each key and its value. */
  readonly keySeparator?: string;
  /** Parses a value. `current` is the value being replaced, for types that allow partial updates. */
  parse(text: string, syntax: Syntax, current?: T): T | Invalid;
  /** Formats a value for output. If this method is absent, the value is output unchanged. */
  format?(value: T, syntax: Syntax): string | number;
}

/** The result of parsing an invalid value. */
export class Invalid {
  /** The reason that CONFIG SET reports, in Redis' wording where Redis has the same error. */
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}

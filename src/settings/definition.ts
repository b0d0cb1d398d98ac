/**
 * When and where a setting can change:
 *
 * - `start`: only by restarting the node.
 * - `node`: CONFIG SET changes it on the node that receives the command, until that node restarts.
 * - `cluster`: CONFIG SET changes it on all members. The value is stored in the log and survives restarts.
 */
export type Scope = "start" | "node" | "cluster";

/** Everything that is known about one setting. The flag, variable, file key, CONFIG parameter and docs all derive from it. */
export interface Definition<T> {
  /** The key in the configuration file and the name in CONFIG. A name that Redis also has means the same as there. */
  readonly name: string;
  /** Other names that CONFIG accepts. */
  readonly aliases?: readonly string[];
  readonly type: SettingType<T>;
  /** The default value, written as a user would write it. */
  readonly default: string;
  readonly scope: Scope;
  readonly help: string;
  /** Replaces the placeholder of the type in --help. */
  readonly placeholder?: string;
  /** The value never appears in errors or in `kvorum config`. CONFIG exposes a secret only if it can change it. */
  readonly isSecret?: true;
  /** CONFIG GET returns the setting only when asked for its exact name, not for a pattern. */
  readonly isHidden?: true;
}

/**
 * Where a value is written. `start` (flags, variables and the file) is lenient: "1.5 GiB", "on". `config` (CONFIG GET and SET)
 * follows Redis exactly, and its texts are latin1 strings of the bytes on the wire.
 */
export type Syntax = "start" | "config";

/** Converts the values of one kind from and to text. */
export interface SettingType<T> {
  /** Describes the valid values in startup errors: "expected …, got …". */
  readonly expected: string;
  /** Stands for the value in --help, such as BYTES. Absent for a flag without a value. */
  readonly placeholder?: string;
  /** Values are taken from the file as written, even if YAML reads them as numbers: 0123 keeps its zero. */
  readonly isText?: true;
  /** `current` is the value being replaced, for types whose text may specify only a part of the value. */
  parse(text: string, syntax: Syntax, current?: T): T | Invalid;
  /** Defaults to the value itself. */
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

/**
 * The precedence of each kind of source. `implied` is for defaults: those that Redis' or etcd's options bring along,
 * and those of KVORUM_DEFAULT_… variables.
 */
export const ranks = { implied: 0, file: 1, variable: 2, flag: 3 } as const;

/** The place where a value was given. */
export interface Origin {
  /** Such as "--listen", "KVORUM_LISTEN" or "kvorum.yaml:3". */
  readonly source: string;
  /** One of `ranks`. */
  readonly rank: number;
}

/** The value of a setting before it is parsed. */
export interface Given extends Origin {
  readonly value: unknown;
}

/** A directory in which Redis or etcd would have its data. */
export interface ForeignDirectory {
  readonly program: "Redis" | "etcd";
  readonly path: string;
  /** The files and subdirectories with data, in the order in which the program would load them. */
  readonly names: readonly string[];
  /** The flag that selects another directory. */
  readonly flag: string;
}

/** Collects the value with the highest precedence for each setting, and the messages for the operator. */
export class GivenValues {
  /** Reasons why the node must not start. */
  readonly problems: string[] = [];
  /** Likely mistakes, and options of Redis or etcd whose effect is missing. */
  readonly warnings: string[] = [];
  /** Where Redis or etcd would have their data, according to their options. */
  readonly foreignDirectories: ForeignDirectory[] = [];
  readonly #values = new Map<string, Given>();
  /** Maps the text of each note to the options that it is about. */
  readonly #notes = new Map<string, Set<string>>();

  get(name: string): Given | undefined {
    return this.#values.get(name);
  }

  /** Whether any of these settings has a value. */
  has(...names: readonly string[]): boolean {
    return names.some((name) => this.#values.has(name));
  }

  /** Whether a source has set one of these settings to a value that is not empty, 0 or false. */
  isOn(...names: readonly string[]): boolean {
    return names.some((name) => !/^(?:|0|false|no|off)$/i.test(String(this.get(name)?.value ?? "").trim()));
  }

  /** Whether the node is configured to found or join a cluster. */
  get isClustered(): boolean {
    return this.isOn("cluster", "join", "replica-of");
  }

  /** Sets a value. The caller is responsible for precedence. */
  set(name: string, given: Given): void {
    this.#values.set(name, given);
  }

  /** Sets a setting that no source has set, because `cause` implies it in Redis or etcd. */
  imply(cause: Origin, setting: string, value: string, reason: string): void {
    if (this.has(setting)) return;
    this.set(setting, { value, source: `implied by ${cause.source}`, rank: ranks.implied });
    this.note(setting, `set to ${value}, ${reason}`);
  }

  /** Replaces the default of a setting, including an implied one. Does nothing if a source has set it. */
  setDefault(name: string, value: string, source: string): void {
    const current = this.get(name);
    if (current !== undefined && current.rank > ranks.implied) return;
    for (const [text, options] of this.#notes)
      if (current !== undefined && options.delete(name) && options.size === 0) this.#notes.delete(text);
    this.set(name, { value, source, rank: ranks.implied });
  }

  /** Reports what became of an option. Options with the same text share one line. */
  note(option: string, text: string): void {
    this.#notes.set(text, (this.#notes.get(text) ?? new Set<string>()).add(option));
  }

  get notes(): string[] {
    return [...this.#notes].map(([text, options]) => `${[...options].join(", ")}: ${text}`);
  }
}

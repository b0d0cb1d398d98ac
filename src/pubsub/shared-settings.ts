/** A setting that a client has changed at some member. */
export interface SharedSetting {
  readonly name: string;
  readonly value: string;
  /** When the setting was changed, in ms since 1970. */
  readonly setAtMs: number;
}

/** Settings that CONFIG SET at one member changes at all. Of two values the later one wins. Nothing is kept on a disk. */
export class SharedSettings {
  readonly #latest = new Map<string, SharedSetting>();
  readonly #followers = new Map<string, (value: string) => void>();

  /** What has been changed since the members started. */
  get all(): Iterable<SharedSetting> {
    return this.#latest.values();
  }

  /** `apply` puts a value in force that was set at another member. */
  follow(name: string, apply: (value: string) => void): void {
    this.#followers.set(name, apply);
  }

  /** Notes a change at this member. The change is later than all that are known here, also if this clock is behind. */
  changed(name: string, value: string, wallMs: number): SharedSetting {
    const setAtMs = Math.max(Math.floor(wallMs), (this.#latest.get(name)?.setAtMs ?? 0) + 1);
    const setting = { name, value, setAtMs };
    this.#latest.set(name, setting);
    return setting;
  }

  heard(setting: SharedSetting): void {
    const apply = this.#followers.get(setting.name);
    const known = this.#latest.get(setting.name);
    if (apply === undefined || (known !== undefined && !isLater(setting, known))) return;
    this.#latest.set(setting.name, setting);
    apply(setting.value);
  }
}

/** Of two changes in the same millisecond, all members take the same one. */
function isLater(a: SharedSetting, b: SharedSetting): boolean {
  return a.setAtMs === b.setAtMs ? a.value > b.value : a.setAtMs > b.setAtMs;
}

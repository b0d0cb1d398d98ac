import type { Clock } from "../../platform/clock.ts";
import type { SettingMessage, SettingRelay } from "../../pubsub/relay-records.ts";

/** Values of cluster settings as text, by setting name. */
export type SettingTexts = Readonly<Record<string, string>>;

export interface LegacyBridgeParts {
  readonly relay: SettingRelay | undefined;
  readonly clock: Clock;
  /** Whether some member's release cannot store settings in the log yet (engine version below 8). */
  isActive(): boolean;
  /** Called with values that another member has set, and the wall time of that change. */
  onValues(values: SettingTexts, changedAtMs: number): void;
  /** Called when another member reports whether the leader's `maxmemory-policy` evicts keys. */
  onLeaderEvicts(evicts: boolean): void;
}

/**
 * The settings that older releases relay together in one message named "cache", in the order of its
 * space-separated values. `maxmemory` is empty if the sender does not specify it.
 */
const cacheNames = ["maxmemory", "maxmemory-policy", "maxmemory-samples", "lfu-log-factor", "lfu-decay-time"];
const eventsName = "notify-keyspace-events";

/**
 * Exchanges cluster settings with members of releases before engine version 8 (the version of the log's
 * command semantics). Those relay settings as Pub/Sub messages and keep them in memory only. Of two messages
 * with the same name, the later one wins. The bridge is inactive once all members are upgraded.
 */
export class LegacyBridge {
  readonly #parts: LegacyBridgeParts;
  readonly #latest = new Map<string, SettingMessage>();

  constructor(parts: LegacyBridgeParts) {
    this.#parts = parts;
    if (parts.relay === undefined) return;
    parts.relay.settingListener = {
      known: () => (parts.isActive() ? this.#latest.values() : []),
      received: (message) => this.#received(message),
    };
  }

  /**
   * Sends values to all members, including those that connect later. The settings in `cacheNames` must be
   * given together.
   */
  sendValues(values: SettingTexts): void {
    if (values[eventsName] !== undefined) this.#send(eventsName, values[eventsName]);
    if ("maxmemory-policy" in values)
      this.#send("cache", cacheNames.map((name) => values[name] ?? "").join(" "));
  }

  sendLeaderEvicts(evicts: boolean): void {
    this.#send("leader-evicts", evicts ? "yes" : "no");
  }

  #send(name: string, value: string): void {
    // The timestamp must be later than that of any known message, even if this member's clock is behind.
    const setAtMs = Math.max(
      Math.floor(this.#parts.clock.wallMs()),
      (this.#latest.get(name)?.setAtMs ?? 0) + 1,
    );
    const message = { name, value, setAtMs };
    this.#latest.set(name, message);
    this.#parts.relay?.relaySetting(message);
  }

  #received(message: SettingMessage): void {
    const { name, value, setAtMs } = message;
    const known = this.#latest.get(name);
    if (!this.#parts.isActive() || (known !== undefined && !isLater(message, known))) return;
    if (name !== eventsName && name !== "cache" && name !== "leader-evicts") return;
    this.#latest.set(name, message);
    if (name === "leader-evicts") this.#parts.onLeaderEvicts(value === "yes");
    else this.#parts.onValues(name === "cache" ? cacheValues(value) : { [name]: value }, setAtMs);
  }
}

function cacheValues(text: string): SettingTexts {
  const values = text.split(" ");
  return Object.fromEntries(cacheNames.flatMap((name, i) => (values[i] ? [[name, values[i]]] : [])));
}

/** Whether `a` supersedes `b`. Ties are broken by value, so that all members choose the same message. */
function isLater(a: SettingMessage, b: SettingMessage): boolean {
  return a.setAtMs === b.setAtMs ? a.value > b.value : a.setAtMs > b.setAtMs;
}

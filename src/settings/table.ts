import { assert } from "../base/assert.ts";
import { type Definition, Invalid, type Syntax } from "./definition.ts";
import { ClientSettings } from "./definitions/clients.ts";
import { ClusterSettings } from "./definitions/cluster.ts";
import { CompatibilitySettings, ignoredParameters } from "./definitions/compatibility.ts";
import { EtcdSettings } from "./definitions/etcd.ts";
import { MemorySettings } from "./definitions/memory.ts";
import { MonitoringSettings } from "./definitions/monitoring.ts";
import { NetworkSettings } from "./definitions/network.ts";
import { SecuritySettings } from "./definitions/security.ts";
import { StorageSettings } from "./definitions/storage.ts";

type Definitions = NetworkSettings &
  StorageSettings &
  ClusterSettings &
  SecuritySettings &
  ClientSettings &
  MemorySettings &
  EtcdSettings &
  MonitoringSettings &
  CompatibilitySettings;

/** The value of every setting, keyed by its property name in definitions/, such as `tcpKeepAliveMs`. */
export type SettingValues = {
  -readonly [Key in keyof Definitions]: Definitions[Key] extends Definition<infer T> ? T : never;
};

export type SettingKey = keyof SettingValues;

/** A definition together with the names that derive from it. */
export interface Setting extends Definition<unknown> {
  /** The property of `SettingValues` that holds the value. */
  readonly key: SettingKey;
  /** The command-line flag, such as "--tcp-keepalive". */
  readonly flag: string;
  /** The environment variable, such as "KVORUM_TCP_KEEPALIVE". */
  readonly variable: string;
}

/** The settings that can be given at startup, by the title of their section in the documentation. */
export const sections: ReadonlyMap<string, readonly Setting[]> = new Map([
  ["Network", settingsOf(new NetworkSettings())],
  ["Storage and backups", settingsOf(new StorageSettings())],
  ["Cluster", settingsOf(new ClusterSettings())],
  ["Security", settingsOf(new SecuritySettings())],
  ["Clients", settingsOf(new ClientSettings())],
  ["Memory", settingsOf(new MemorySettings())],
  ["etcd API", settingsOf(new EtcdSettings())],
  ["Monitoring", settingsOf(new MonitoringSettings())],
]);

/** The settings that have a flag, a variable and a file key. */
export const settings: readonly Setting[] = [...sections.values()].flat();

/**
 * The settings that exist only in CONFIG. Redis parameters that are accepted but have no effect are keyed by
 * their CONFIG name, since no code reads them as properties.
 */
export const configOnlySettings: readonly Setting[] = settingsOf({
  ...new CompatibilitySettings(),
  ...Object.fromEntries(ignoredParameters.map((definition) => [definition.name, definition])),
});

export const allSettings: readonly Setting[] = [...settings, ...configOnlySettings];

export const defaults: Readonly<SettingValues> = Object.fromEntries(
  allSettings.map(({ key, type, default: text }) => {
    const value = type.parse(text, "start");
    assert(!(value instanceof Invalid), "the default of a setting is valid");
    return [key, value];
  }),
) as SettingValues;

export function settingWithKey(key: SettingKey): Setting {
  return allSettings.find((setting) => setting.key === key)!;
}

/** Returns a value as a user would write it. Numbers and booleans keep their type, for JSON output. */
export function formatValue({ type }: Setting, value: unknown, syntax: Syntax): string | number | boolean {
  return type.format?.(value, syntax) ?? (value as string | number | boolean);
}

function settingsOf(definitions: object): Setting[] {
  return (Object.entries(definitions) as [SettingKey, Definition<unknown>][]).map(([key, definition]) => ({
    ...definition,
    key,
    flag: `--${definition.name}`,
    variable: `KVORUM_${definition.name.toUpperCase().replaceAll("-", "_")}`,
  }));
}

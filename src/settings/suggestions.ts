import { nearestName } from "../base/nearest-name.ts";

/** Option names of other servers, each with the equivalent setting. */
const foreignNames: ReadonlyMap<string, string> = new Map([
  ...["port", "p", "host", "bind", "addr", "address"].map((word) => [word, "listen"] as const),
  ...["password", "pass", "a"].map((word) => [word, "requirepass"] as const),
  ...["dir", "data-dir", "datadir", "data-path"].map((word) => [word, "data"] as const),
  ["appendfsync", "fsync"],
]);

export function settingForForeignName(word: string): string | undefined {
  return foreignNames.get(word.toLowerCase().replaceAll("_", "-"));
}

/** Returns the setting that an unknown name in a flag, a variable or the file most likely refers to. */
export function suggestSetting(word: string, names: readonly string[]): string | undefined {
  return settingForForeignName(word) ?? nearestName(word.replaceAll("_", "-"), names);
}

/** Returns the advice for an unknown name in a configuration file. */
export function unknownSettingHint(word: string, names: readonly string[]): string {
  const meant = suggestSetting(word, names);
  return meant === undefined ? "`kvorum config` lists all" : `did you mean ${meant}?`;
}

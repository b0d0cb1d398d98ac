import { nearestName } from "../base/nearest-name.ts";

/** Names that people know from other servers, each with the setting that does the same here. */
const habits: ReadonlyMap<string, string> = new Map([
  ...["port", "p", "host", "bind", "addr", "address"].map((word) => [word, "listen"] as const),
  ...["password", "pass", "a"].map((word) => [word, "requirepass"] as const),
  ...["dir", "data-dir", "datadir", "data-path"].map((word) => [word, "data"] as const),
  ["appendfsync", "fsync"],
]);

export function settingOfHabit(word: string): string | undefined {
  return habits.get(word.toLowerCase().replaceAll("_", "-"));
}

/** The setting that an unknown name in a flag, a variable or a file was most likely meant to be. */
export function settingMeant(word: string, names: readonly string[]): string | undefined {
  return settingOfHabit(word) ?? nearestName(word.replaceAll("_", "-"), names);
}

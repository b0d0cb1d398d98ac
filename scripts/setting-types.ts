import { join } from "node:path";
import { optionNameOf } from "../src/node/embedded/option-name.ts";
import { supervisorSettings } from "../src/node/embedded/options.ts";
import { singleNodeSettings } from "../src/settings/member-settings.ts";
import { type Setting, settings } from "../src/settings/table.ts";

export const settingTypesPath: string = join(import.meta.dirname, "../../src/node/embedded/settings.ts");

/** Replaces the descriptions that name a default which embedded nodes do not have. */
const embeddedHelp: Readonly<Record<string, string>> = {
  data: "directory for the log and snapshots; without it, they are in memory and are lost when the node stops",
};

/** The width of a comment's text, such that its lines fit the formatter's line width. */
const commentWidth = 105;

/**
 * Returns the source of the interface `NodeSettings`. It is generated because the names and descriptions of
 * the settings are values, from which TypeScript cannot derive property names or an editor's hints.
 */
export function settingTypesSource(): string {
  return `// Generated from src/settings/definitions. To update it, run: npm run build && node dist/scripts/docs.js
import type { OptionValue } from "./option-value.ts";

/** The settings of docs/reference/configuration.md, in camel case. */
export interface NodeSettings {
${settings
  .filter(({ name }) => !supervisorSettings.includes(name))
  .map(propertyOf)
  .join("")}}

/** The settings that the members of a cluster cannot share. */
export type SingleNodeOption =
${singleNodeSettings.map(({ name }) => `  | "${optionNameOf(name)}"`).join("\n")};
`;
}

function propertyOf({ name, key, help, type, placeholder = type.placeholder }: Setting): string {
  const usage = placeholder === undefined ? name : `${name} ${placeholder}`;
  const lines = wrap(`\`${usage}\`: ${embeddedHelp[name] ?? help}`.replaceAll("*/", "*\\/"));
  const comment = lines.map((line) => `   * ${line}\n`).join("");
  const list = "separator" in type ? " | readonly (string | number)[]" : "";
  return `  /**\n${comment}   */\n  readonly ${optionNameOf(name)}?: OptionValue<"${key}">${list};\n`;
}

function wrap(text: string): string[] {
  return text.match(new RegExp(`\\S.{0,${commentWidth - 1}}(?= |$)`, "g")) ?? [];
}

import { type Command, Option } from "commander";
import { limits } from "../base/limits.ts";
import { type ConfigReading, readConfig } from "../node/config.ts";
import { expandPath, systemFiles } from "../platform/disk/files.ts";
import type { FileReading } from "../settings/file-entries.ts";
import { configFileVariable } from "../settings/read-settings.ts";
import { settings } from "../settings/table.ts";

/** Adds --config and a flag for each setting to a command. */
export function addSettingOptions(command: Command): Command {
  command.addOption(
    new Option("--config <FILE>", "YAML file with settings; flags and variables take precedence").env(
      configFileVariable,
    ),
  );
  for (const setting of settings) {
    const { flag, type, placeholder = type.placeholder, help, default: initial, variable } = setting;
    const more = [
      placeholder === undefined || initial === "" ? [] : [`default: ${initial}`],
      variable,
    ].flat();
    const usage = placeholder === undefined ? flag : `${flag} <${placeholder}>`;
    command.addOption(new Option(usage, `${help} (${more.join("; ")})`));
  }
  return command;
}

/** Reads the configuration from a command's options, the environment and the file. */
export async function readConfigOf(command: Command): Promise<ConfigReading> {
  const options = command.optsWithGlobals<Record<string, unknown>>();
  const file = typeof options.config === "string" ? await readFile(expandPath(options.config)) : undefined;
  const flags = Object.fromEntries(
    settings.map(({ name, flag }) => [name, options[new Option(flag).attributeName()]]),
  );
  return readConfig({ flags, environment: process.env, file });
}

async function readFile(path: string): Promise<FileReading> {
  // Imported only here, because loading the YAML parser adds a sixth to the startup time of a node.
  const { readConfigFile } = await import("../settings/config-file.ts");
  return readConfigFile({ path, text: systemFiles.readSavedText(path, limits.configBytesMax) });
}

import { type Command, Option } from "commander";
import { limits } from "../base/limits.ts";
import { type ConfigReading, readConfig } from "../node/config.ts";
import { expandPath, systemFiles } from "../platform/disk/files.ts";
import { configFileVariable } from "../settings/read-settings.ts";
import { settings } from "../settings/table.ts";

// Only `start` and `config` load this file, because loading yaml takes longer than the other commands take to run.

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
export function readConfigOf(command: Command): ConfigReading {
  const options = command.optsWithGlobals<Record<string, unknown>>();
  const path = typeof options.config === "string" ? expandPath(options.config) : undefined;
  const file =
    path === undefined ? undefined : { path, text: systemFiles.readSavedText(path, limits.configBytesMax) };
  const flags = Object.fromEntries(
    settings.map(({ name, flag }) => [name, options[new Option(flag).attributeName()]]),
  );
  return readConfig({ flags, environment: process.env, file });
}

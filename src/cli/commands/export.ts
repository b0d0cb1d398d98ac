import { type Command, Option } from "commander";
import { addServerOptions, wholeTargetOf } from "../target.ts";

export function addExportCommand(program: Command): void {
  addServerOptions(program.command("export <file>"))
    .addOption(
      new Option("--for <SERVER>", "the server that will load the file")
        .choices(["redis", "valkey"])
        .default("redis"),
    )
    .option("--force", "overwrite the file if it exists")
    .option("--json", "print a summary as JSON")
    .addHelpText("after", "\nExample:\n  kvorum export dump.rdb -c 127.0.0.1:6379")
    .action(async (file: string, options: Readonly<Record<string, unknown>>, command: Command) => {
      if (file === "-") command.error("an export cannot be written to standard output: name a file");
      const { runExport } = await import("./export-run.ts");
      await runExport(file, {
        target: wholeTargetOf(options),
        server: options.for as "redis" | "valkey",
        isForced: options.force === true,
        asJson: options.json === true,
      });
    });
}

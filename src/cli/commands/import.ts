import { type Command, Option } from "commander";
import { UsageError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { systemFiles } from "../../platform/disk/files.ts";
import { readVariable } from "../../settings/variables.ts";
import { addServerOptions, wholeTargetOf } from "../target.ts";

export function addImportCommand(program: Command): void {
  addServerOptions(program.command("import <source>"))
    .option("--verify", "compare key by key and report differences, without copying")
    .option("--delete", "also delete keys that are not in the source")
    .option("--follow", "keep copying changes until Enter, SIGUSR2 or --finish-file; needs --delete")
    .option("--finish-file <FILE>", "with --follow, finish when this file is created")
    .option("--no-users", "do not copy or compare users and roles")
    .option("--no-functions", "do not copy or compare function libraries")
    .option("--json", "print a summary as JSON")
    .addOption(new Option("--source-user <NAME>", "user name for the source").env("KVORUM_SOURCE_USER"))
    .addOption(
      new Option(
        "--source-password <PASSWORD>",
        "password for the source; prefer the environment variable",
      ).env("KVORUM_SOURCE_PASSWORD"),
    )
    .option("--cacert <FILE>", "CA certificate for verifying a TLS source, in PEM")
    .option("--cert <FILE>", "client certificate for a TLS source")
    .option("--key <FILE>", "private key of that certificate")
    .addHelpText("after", examples)
    .action(importKeys);
}

const examples = `
The source is an RDB file, an AOF or its directory, or redis://[USER:PASSWORD@]HOST:PORT[/DATABASE]; rediss:// for TLS.
An etcd source is a file from etcdctl snapshot save, or etcd://[USER:PASSWORD@]HOST[:PORT]; etcds:// for TLS.
A file may be compressed with gzip, and - reads standard input.
If the source is a cluster, specify any of its nodes. To roll back, name kvorum as the source and Redis or Valkey with -c.

Examples:
  kvorum import redis://10.0.0.5:6379 -c 127.0.0.1:6379
  kvorum import redis://10.0.0.5:6379 -c 127.0.0.1:6379 --follow --delete
  kvorum import etcd://10.0.0.5:2379 -c 127.0.0.1:6379
  kvorum import /var/lib/redis/appendonlydir
  kvorum import snapshot.db
  kvorum import dump.rdb
  kvorum import dump.rdb --verify
  redis-cli -h 10.0.0.5 --rdb - | kvorum import -`;

interface ImportCommandOptions extends Readonly<Record<string, unknown>> {
  readonly verify?: true;
  readonly delete?: true;
  readonly follow?: true;
  readonly finishFile?: string;
  readonly users: boolean;
  readonly functions: boolean;
  readonly json?: true;
  readonly sourceUser?: string;
  readonly sourcePassword?: string;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
}

async function importKeys(source: string, options: ImportCommandOptions): Promise<void> {
  if (options.verify && options.delete) throw new UsageError("--verify changes nothing: omit --delete");
  if (options.verify && options.follow) throw new UsageError("--verify compares once: omit --follow");
  if (options.follow && !options.delete)
    throw new UsageError(
      "--follow deletes the keys that are only in the destination: add --delete to confirm",
    );
  if (options.finishFile !== undefined && !options.follow)
    throw new UsageError("--finish-file needs --follow");
  const { runImport } = await import("./import-run.ts");
  const { sourceUser: username, sourcePassword, cacert, cert, key } = options;
  const password = sourcePassword ?? readVariable(process.env, "KVORUM_SOURCE_PASSWORD")?.value;
  const files = Object.entries({ ca: cacert, cert, key }).filter(([, path]) => path !== undefined);
  const tls = Object.fromEntries(
    files.map(([name, path]) => [name, systemFiles.readText(path!, limits.certificateBytesMax)]),
  );
  const { withEnoughHeap } = await import("../larger-heap.ts");
  await withEnoughHeap(() =>
    runImport(source, {
      username,
      password,
      tls: files.length === 0 ? undefined : tls,
      target: wholeTargetOf(options),
      isVerifying: options.verify === true,
      isMirror: options.delete === true,
      isFollowing: options.follow === true,
      finishFile: options.finishFile,
      skipsUsers: !options.users,
      skipsFunctions: !options.functions,
      asJson: options.json === true,
    }),
  );
}

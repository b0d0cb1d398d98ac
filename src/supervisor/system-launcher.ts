import { spawn } from "node:child_process";
import type { NodeConfig } from "../node/node-config.ts";
import { withSharedCores } from "../platform/gc-tuning.ts";
import { systemRandom } from "../platform/random.ts";
import type { RuntimeAccess } from "../server/access/port-access.ts";
import type { Launcher } from "./launcher.ts";

export interface SystemLauncherOptions {
  readonly config: NodeConfig;
  /** The arguments and environment with which `kvorum` reads the machine's settings. */
  readonly args: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** Called with each line of a member's output, without the newline. */
  readonly onOutput: (id: string, line: string) => void;
}

/** Runs members in child processes. They are detached from the terminal's Ctrl-C, so that they can be stopped in order. */
export function systemLauncher({ config, args, environment, onOutput }: SystemLauncherOptions): Launcher {
  // In-memory shards have no cluster key, and no other node may connect to them.
  const needsSecret = config.memory && config.place.secret === "";
  const secret = needsSecret && { KVORUM_CLUSTER_SECRET: systemRandom.bytes(32).toString("hex") };
  return ({ id, role, isFirstStart, onReady, onAccess }) => {
    // A restart must not undo a change to the default user that was made since the supervisor started.
    const own = args.filter((arg) => isFirstStart || arg !== "--reset-default-user");
    const child = spawn(
      process.execPath,
      [process.argv[1]!, ...own, "--shard-member", JSON.stringify(role)],
      {
        stdio: ["ignore", "pipe", "pipe", "ipc"],
        env: withSharedCores({ ...environment, ...secret }),
        detached: true,
      },
    );
    let error: string | undefined;
    child.on("message", (message: "ready" | RuntimeAccess) =>
      message === "ready" ? onReady() : onAccess(message),
    );
    for (const stream of [child.stdout!, child.stderr!])
      new Lines(stream, (line) => {
        error = /^kvorum: (.*)/.exec(line)?.[1] ?? error;
        onOutput(id, line);
      });
    return {
      pid: child.pid ?? 0,
      ended: new Promise((resolve) => {
        child.once("error", ({ message }) => resolve({ problem: `cannot be started: ${message}` }));
        // Use "close" rather than "exit", because it fires after all output has been read.
        child.once("close", (code, signal) => {
          const problem = code === 0 ? undefined : (signal ?? `exit code ${code}`);
          resolve({ problem, code: code ?? undefined, error });
        });
      }),
      signal: (name) => void child.kill(name),
      resize: (share) => void child.send(share, () => {}),
    };
  };
}

/** Splits a stream into lines. */
class Lines {
  #rest = "";

  constructor(stream: NodeJS.ReadableStream, take: (line: string) => void) {
    stream.setEncoding("utf8");
    stream.on("data", (text: string) => {
      const lines = (this.#rest + text).split("\n");
      this.#rest = lines.pop()!;
      for (const line of lines) take(line);
    });
    stream.on("end", () => {
      if (this.#rest !== "") take(this.#rest);
    });
  }
}

import { reservePort } from "../../test/support/ports.ts";
import { pinned, serverCore, shown } from "../programs.ts";
import { ask } from "./ask.ts";
import { Program } from "./program.ts";

/** A server that is measured, ours or a peer's. Dispose of it to stop it. */
export interface Server extends AsyncDisposable {
  readonly name: string;
  readonly port: number;
  /** The server's processes. Their threads and children are discovered at measurement time. */
  readonly pids: readonly number[];
  /** How it was started; PORT stands for its port, and DATA for its folder. */
  readonly command: string;
  /** The time from process start to the first successful reply. */
  readonly readyMs: number;
}

/**
 * Starts a server on the server core and waits until it replies to PING. PORT and DATA in the command are
 * replaced by the port and the folder. A server with a folder is stopped with SIGKILL, so that it can be
 * restarted from its data as after a crash: a graceful shutdown might take another snapshot first.
 */
export async function startServer(
  name: string,
  command: readonly string[],
  folder: string | undefined,
): Promise<Server> {
  const port = await reservePort();
  const words = command.map((word) => word.replace("PORT", String(port)).replace("DATA", folder ?? "DATA"));
  const startedMs = performance.now();
  const program = new Program(serverCore, words);
  await program.untilReady(name, () => ask(port, "PING"));
  return {
    name,
    port,
    pids: [program.pid],
    command: shown(pinned(serverCore, command)),
    readyMs: performance.now() - startedMs,
    [Symbol.asyncDispose]: () => (folder === undefined ? program.shutDown() : program.kill()),
  };
}

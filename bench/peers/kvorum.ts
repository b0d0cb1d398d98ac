import { join } from "node:path";
import { type Server, startServer } from "./server.ts";
import type { Storage } from "./storage.ts";

/** The path of this checkout's executable. */
export const kvorumProgram: string = join(import.meta.dirname, "../../../bin/kvorum.js");

/** Starts one node from `program`, in memory if no storage is given. */
export function startKvorum(storage?: Storage, program: string = kvorumProgram): Promise<Server> {
  const command = [
    process.execPath,
    program,
    "start",
    ...(storage === undefined ? ["--memory"] : storing(storage)),
    "--loglevel",
    "error",
    "--listen",
    "127.0.0.1:PORT",
  ];
  return startServer("kvorum", command, storage?.folder);
}

function storing({ fsync, cutsLog }: Storage): string[] {
  return ["--data", "DATA", "--fsync", fsync, ...(cutsLog ? [] : ["--snapshot-log-size", "0"])];
}

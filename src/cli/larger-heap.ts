import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { setImmediate as nextTurn } from "node:timers/promises";
import { KvorumError } from "../base/errors.ts";
import { HeapLimitError, largerHeapOption } from "../platform/heap-limit.ts";
import { systemProcess } from "../platform/process.ts";
import { printNotes } from "./print/output.ts";

/**
 * Runs a command's task. If the heap is too small for it, repeats the command line in a child process and exits
 * with its code, because V8 cannot raise the limit of a running process.
 */
export async function withEnoughHeap(task: () => Promise<void>): Promise<void> {
  const option = largerHeapOption();
  if (option === undefined) return task();
  let child: ChildProcess | undefined;
  let isInterrupted = false;
  // One listener spans both attempts, so that no signal is lost between them.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    const listenersWithoutTask = process.listenerCount(signal) + 1;
    process.on(signal, () => {
      isInterrupted = true;
      if (child !== undefined) child.kill(signal);
      else if (process.listenerCount(signal) === listenersWithoutTask)
        process.exit(128 + constants.signals[signal]);
    });
  }
  if (await fitsInHeap(task)) return;
  if (isInterrupted) throw new KvorumError("ERR", "interrupted");
  await printNotes(["starting again with a larger JavaScript heap"]);
  // Free the memory of the first attempt, which its error references until this turn ends.
  await nextTurn();
  systemProcess.heap?.collect();
  child = spawn(process.execPath, [...process.execArgv, option, ...process.argv.slice(1)], {
    stdio: "inherit",
  });
  const [code, signal] = await once(child, "exit");
  if (code === null) throw new KvorumError("ERR", `the command was terminated by ${signal}`);
  process.exit(code);
}

async function fitsInHeap(task: () => Promise<void>): Promise<boolean> {
  try {
    await task();
    return true;
  } catch (error) {
    if (error instanceof HeapLimitError) return false;
    throw error;
  }
}

import { ProtobufError, ProtobufReader } from "../../../base/protobuf.ts";
import { EtcdFault } from "../../etcd/fault.ts";
import { ResponseWriter } from "../../etcd/response.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import { type Steps, withoutPauses } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";

/** Decodes a request, executes it, and writes the fields of its response. */
type Service<Result> = (x: Execution, request: ProtobufReader, response: ResponseWriter) => Result;

/** Returns the handler of an ETCD command that executes in one step. */
export function replying(serve: Service<void>): Handler {
  return (x) => {
    try {
      begin(x, serve, sharedReader, sharedWriter);
      reply(x, sharedWriter);
    } catch (error) {
      replyWithError(x, error);
    }
    sharedWriter.release();
  };
}

/**
 * Returns the handler of an ETCD command that may take long. It first executes the request immediately, with
 * shared buffers. If `serve` yields, that attempt is abandoned, and the request starts again as a job in time
 * slices. `serve` must therefore change nothing before its first yield.
 */
export function replyingInSlices(serve: Service<Steps>): Handler {
  return (x) => {
    try {
      const steps = begin(x, serve, sharedReader, sharedWriter);
      if (!maySlice(x)) withoutPauses(steps);
      if (steps.next().done === true) reply(x, sharedWriter);
      else startJob(x, serve);
    } catch (error) {
      replyWithError(x, error);
    }
    sharedWriter.release();
  };
}

/**
 * Whether the command may run in time slices. Before engine version 8 (the version of the rules for applying
 * log entries), writes execute in one step.
 */
function maySlice({ command, state }: Execution): boolean {
  return !command.isWrite || state.rules.largeEtcdRequests;
}

function startJob(first: Execution, serve: Service<Steps>): void {
  const { state } = first;
  const { revision } = state;
  const { snapshotLoads } = state.settings;
  function* steps(x: Execution): Steps {
    const writer = new ResponseWriter();
    try {
      const rest = begin(x, serve, new ProtobufReader(), writer);
      for (;;) {
        if (state.revision < revision || state.settings.snapshotLoads !== snapshotLoads) throw dataReplaced();
        if (rest.next().done === true) break;
        // Commit each slice of a write. That frees the records that it removed and passes them to a snapshot
        // in progress, which may advance before the next slice.
        if (x.command.isWrite) state.commit();
        yield;
      }
      reply(x, writer);
    } catch (error) {
      replyWithError(x, error);
    }
  }
  runJob(first, { isolation: "none", elements: Number.POSITIVE_INFINITY, steps });
}

function begin<Result>(
  x: Execution,
  serve: Service<Result>,
  reader: ProtobufReader,
  writer: ResponseWriter,
): Result {
  const { args, out, state } = x;
  reader.open(args.bytes, args.start[2]!, args.end[2]!);
  return serve(x, reader, writer.open(state.limits.etcdResponseBytesMax, out.muted));
}

function reply({ out, state, changed }: Execution, writer: ResponseWriter): void {
  writer.reply(out, writer.revision ?? state.revision + (changed ? 1 : 0));
}

function replyWithError({ out }: Execution, error: unknown): void {
  if (error instanceof EtcdFault) out.error(error.reply);
  else if (error instanceof ProtobufError)
    out.error(`ETCD 3 kvorum: the request is damaged: ${error.message}`);
  else throw error;
}

function dataReplaced(): EtcdFault {
  return new EtcdFault("unavailable", "this member loaded a snapshot during the request: send it again");
}

const sharedReader = new ProtobufReader();
const sharedWriter = new ResponseWriter();

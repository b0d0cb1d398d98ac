import { stepsPerConsumerUpdate } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Span } from "../../storage/trees/item.ts";
import type { Consumer } from "../../structures/streams/consumer.ts";
import type { Group } from "../../structures/streams/group.ts";
import type { Stream } from "../../structures/streams/stream.ts";
import { readArgument } from "../shared/arguments.ts";

/**
 * Loads the group of a command whose arguments are `key group ...`, and stores its name in `name`. Replies
 * with an error and returns false if the key or the group does not exist.
 */
export function findGroup(x: Execution, stream: Stream, group: Group, name: Span): boolean {
  if (group.find(stream, readArgument(x, 2, name))) return true;
  x.out.error(`NOGROUP No such key '${x.args.quoted(1)}' or consumer group '${x.args.quoted(2)}'`);
  return false;
}

/**
 * Loads the consumer `name`, creating it if necessary, and sets its seen time. Call `Stream.touch` before and
 * `Consumer.write` afterwards.
 */
export function visitConsumer(
  x: Execution,
  stream: Stream,
  group: Group,
  consumer: Consumer,
  name: Span,
): void {
  x.extraWork += stepsPerConsumerUpdate;
  if (!consumer.find(stream, group.number, name)) {
    consumer.add(stream, group.number, name, x.now);
    if (x.state.changes.hasListeners) x.state.changes.also("xgroup-createconsumer");
  }
  consumer.seenAt = x.now;
}

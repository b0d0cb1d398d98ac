import { viewOf } from "../../base/words.ts";
import { costs } from "../costs.ts";
import { type RdbInput, readLength, readText, type Steps } from "../input.ts";
import { enterPart, partKinds } from "../module-parts.ts";
import type { JsonText } from "./json-text.ts";

const nodeTypes = {
  null: 1,
  string: 2,
  double: 4,
  integer: 8,
  boolean: 16,
  object: 32,
  array: 64,
  member: 128,
};

/** Converts a document of RedisJSON 1 to JSON text. Each node is a part with its type, and parts with its value. */
export function* readNodes(input: RdbInput, json: JsonText): Steps {
  json.spend(costs.node);
  const type = yield* readUnsigned(input);
  switch (type) {
    case nodeTypes.null:
      return json.ascii("null");
    case nodeTypes.string:
      return yield* readString(input, json);
    case nodeTypes.double:
      yield* enterPart(input, partKinds.double);
      while (!input.hasBytes(8)) yield;
      return json.double(input.double());
    case nodeTypes.integer:
      return json.integer(yield* readSigned(input));
    case nodeTypes.boolean:
      yield* enterPart(input, partKinds.string);
      yield* readText(input, input.first);
      return json.ascii(String(input.first.toString() === "1"));
    case nodeTypes.object:
    case nodeTypes.array:
      return yield* readContainer(input, type === nodeTypes.object, json);
    default:
      input.refuse(`a JSON document with the unknown node type ${type}`);
  }
}

function* readContainer(input: RdbInput, isObject: boolean, json: JsonText): Steps {
  const count = yield* readUnsigned(input);
  json.open(isObject ? "{" : "[");
  for (let i = 0; i < count; i++) {
    if (i > 0) json.ascii(",");
    if (isObject) {
      if ((yield* readUnsigned(input)) !== nodeTypes.member) input.refuse("a JSON member without a name");
      yield* readString(input, json);
      json.ascii(":");
    }
    yield* readNodes(input, json);
  }
  json.close(isObject ? "}" : "]");
}

function* readString(input: RdbInput, json: JsonText): Steps {
  const { first } = input;
  yield* enterPart(input, partKinds.string);
  yield* readText(input, first);
  json.string(first.bytes, first.from, first.to);
}

function* readUnsigned(input: RdbInput): Steps<number> {
  yield* enterPart(input, partKinds.unsigned);
  return yield* readLength(input);
}

/** Redis writes a signed integer as the unsigned one with the same 64 bits. */
function* readSigned(input: RdbInput): Steps<number | bigint> {
  const rounded = yield* readUnsigned(input);
  return rounded < 2 ** 32 ? rounded : viewOf(input.bytes).getBigInt64(input.at - 8);
}

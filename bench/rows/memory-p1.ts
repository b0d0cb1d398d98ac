import type { Row } from "../row.ts";
import { throughputRow } from "./throughput.ts";

export const memoryP1: Row = throughputRow({
  name: "memory-p1",
  pipeline: 1,
  requests: 80_000,
});

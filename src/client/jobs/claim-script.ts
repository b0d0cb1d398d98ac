import { Script } from "../api/script.ts";
import { workerFunctions } from "../coordination/group-scripts.ts";
import { unpacking } from "./bundles.ts";

/** A job that has been assigned to a worker. `payload` is null if the entry lacks that field. */
export type Delivery = readonly [id: string, attempt: number, payload: string | null];

/** How many entries `claimJobs` reads at a time in a run of delayed jobs. */
export const readAheadMax = 32;

const claiming = `${workerFunctions}
local wanted, attemptsMax, readAhead = tonumber(ARGV[4]), tonumber(ARGV[5]), tonumber(ARGV[8])
local seeksOverdue, acceptsLast, running = ARGV[6] == '1', ARGV[7] == '1', argumentSet(9)
local jobs, budget, hasOverdue = {}, 1000, false
local function room() return math.max(math.min(wanted - #jobs, budget), 0) end
local function deliver(entry, attempt)
  budget = budget - 1
  jobs[#jobs + 1] = { entry[1], attempt, field(entry, 'payload') or false }
end
local function claim(id, attempts)
  local entry = assign(me, id, attempts + 1)
  local due = entry and dueTimeOf(entry)
  if not entry then budget = budget - 1
  elseif due and due > now then
    budget = budget - costOf(entry)
    postpone(id, 0, due)
  else deliver(entry, attempts + 1) end
end
local function takeOverFrom(owner)
  for _, pending in ipairs(redis.call('XPENDING', stream, group, 'IDLE', takeOver, '-', '+', math.max(budget, 0), owner)) do
    local id, attempts = pending[1], pending[4]
    local isLast = attempts + 1 == attemptsMax
    if room() == 0 or running[id] or (isLast and not acceptsLast) then hasOverdue = true
    elseif attempts >= attemptsMax then
      budget = budget - 1
      deadLetter(id, attempts, 'the worker died or stopped responding during the last attempt')
    else
      acceptsLast = acceptsLast and not isLast
      claim(id, attempts)
    end
  end
end`;

/**
 * `scheduleAll` moves jobs that have not started to the schedule, and takes a list of alternating due times and IDs.
 * `takeNew` delivers or schedules the entries that the worker has just read, and returns whether all were delayed.
 */
const scheduling = `
local function scheduleAll(dueTimes)
  assertAllowed('ZADD', schedule, dueTimes[1], dueTimes[2])
  local dueById, words, members = {}, {}, {}
  for i = 2, #dueTimes, 2 do dueById[dueTimes[i]], words[i / 2] = dueTimes[i - 1], dueTimes[i] end
  for _, option in ipairs({ 'RETRYCOUNT', 0, 'JUSTID' }) do words[#words + 1] = option end
  for i, id in ipairs(redis.call('XCLAIM', stream, group, delayed, 0, unpack(words))) do
    members[2 * i - 1], members[2 * i] = dueById[id], id
  end
  if #members > 0 then redis.call('ZADD', schedule, unpack(members)) end
end
local function takeNew(entries)
  local dueTimes = {}
  for _, entry in ipairs(entries) do
    local id, due = entry[1], dueTimeOf(entry)
    if due and due > now then
      budget = budget - costOf(entry)
      dueTimes[#dueTimes + 1], dueTimes[#dueTimes + 2] = due, id
    elseif #jobs == wanted then assign(returned, id, 0)
    else deliver(entry, 1) end
  end
  if #dueTimes > 0 then scheduleAll(dueTimes) end
  return #dueTimes == 2 * #entries
end`;

/**
 * Claims jobs in this order: overdue, returned, due and new ones. It moves new jobs with a delay to the
 * schedule, and examines a bounded number of entries, fewer if they are large. The result is the jobs, the
 * milliseconds until it should be executed again, whether more jobs may be overdue, and whether any are refused.
 *
 * The arguments are the number of jobs wanted, the number of attempts allowed, whether to look for overdue jobs,
 * whether the worker accepts the last attempt of one, the entries to read ahead, and the IDs of the worker's running jobs.
 */
export const claimJobs: Script<[jobs: Delivery[], waitMs: number, hasOverdue: 0 | 1, hasRefused: 0 | 1]> =
  new Script(`${claiming}${scheduling}${unpacking}
-- Fails with NOGROUP before XINFO can fail with another error.
pendingOf(me, 1)
unpackBundles()
for _, consumer in ipairs(seeksOverdue and redis.call('XINFO', 'CONSUMERS', stream, group) or {}) do
  local name, count, idle = consumer[2], consumer[4], consumer[6]
  if count == 0 and idle > takeOver then removeIfEmpty(name)
  elseif count > 0 and name ~= delayed and name ~= returned and name ~= refused then takeOverFrom(name) end
end
hasOverdue = hasOverdue or room() == 0
for _, pending in ipairs(pendingOf(returned, room())) do claim(pending[1], pending[4]) end
for _, id in ipairs(redis.call('ZRANGEBYSCORE', schedule, '-inf', now, 'LIMIT', 0, room())) do
  local attempts = deliveriesOf(delayed, id)
  if attempts then claim(id, attempts) else budget = budget - 1 end
  redis.call('ZREM', schedule, id)
end
local batch = 1
while room() > 0 do
  local count = math.min(math.max(room(), batch), budget)
  local read = redis.call('XREADGROUP', 'GROUP', group, me, 'COUNT', count, 'STREAMS', stream, '>')
  if not read or #read[1][2] == 0 then break end
  batch = takeNew(read[1][2]) and math.min(2 * batch, readAhead) or 1
end
local due = room() == 0 and now or redis.call('ZRANGE', schedule, 0, 0, 'WITHSCORES')[2] or math.huge
local waitMs = math.min(math.max(due - now, 0), takeOver / 2)
return { jobs, waitMs, hasOverdue and 1 or 0, #pendingOf(refused, 1) }`);

-- A wrk script that starts sessions for random users. Its argument is the random seed.
local thread

function setup(newThread)
  thread = newThread
end

function init(args)
  math.randomseed(tonumber(args[1]))
  unexpected = 0
end

function request()
  local userId = string.format("%08x%08x", math.random(0, 0x7fffffff), math.random(0, 0x7fffffff))
  return wrk.format("POST", nil, { ["Content-Type"] = "application/json" }, '{"user_id":"' .. userId .. '"}')
end

-- A rejection, a resumed session and a session that main kept for itself are all cheaper than what we want to measure.
function response(status, _, body)
  if status ~= 201 or not body:find('"region":"eu"', 1, true) then
    unexpected = unexpected + 1
  end
end

function done(summary, latency)
  local errors = summary.errors
  print(string.format(
    '{"requests":%d,"failures":%d,"seconds":%f,"p99Ms":%f}',
    summary.requests,
    thread:get("unexpected") + errors.connect + errors.read + errors.write + errors.timeout,
    summary.duration / 1e6,
    latency:percentile(99) / 1e3
  ))
end

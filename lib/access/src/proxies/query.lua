-- Sends a visitor's request to the responder. Returns its status, headers and body, or raises an error.
local function query(socket, client, host, method, target, header, path)
    local function line(name, value)
        return name .. ": " .. (value or ""):sub(1, 8192):gsub("%c", " ") .. "\r\n"
    end
    local cookies = {}
    for cookie in (header("cookie") or ""):gmatch("netguard_%a+=[%x.]+") do cookies[#cookies + 1] = cookie end
    assert(socket:send("GET " .. (path or "/") .. " HTTP/1.1\r\nHost: netguard\r\n"
        .. line("X-Forwarded-For", (header("x-forwarded-for") or ""):sub(-1024) .. "," .. client)
        .. line("X-Forwarded-Host", host) .. line("X-Forwarded-Method", method) .. line("X-Forwarded-Uri", target)
        .. line("User-Agent", (header("user-agent") or ""):sub(1, 512))
        .. line("Accept", (header("accept") or ""):sub(1, 512))
        .. line("Accept-Language", (header("accept-language") or ""):sub(1, 512))
        .. line("Sec-Fetch-Site", (header("sec-fetch-site") or ""):sub(1, 16))
        .. line("Cookie", table.concat(cookies, ";"):sub(-1024)) .. "\r\n"))
    local status = tonumber(assert(socket:receive("*l")):match("^HTTP/1.1 (%d+)"))
    local headers = {}
    repeat
        local name, value = assert(socket:receive("*l")):match("^(.-): (.*)")
        if name then headers[name:lower()] = value end
    until not name
    assert(headers["x-netguard-answer"], "another program has answered")
    local length = tonumber(headers["content-length"])
    return status, headers, length > 0 and assert(socket:receive(length)) or ""
end

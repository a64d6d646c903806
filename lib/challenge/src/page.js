// Solves the puzzle in ticket.rs. Browsers offer SHA-256 (FIPS 180-4) only over HTTPS, and too slowly for short messages.
const ticket = "TICKET";
const words = ticket.match(/.{8}/g).map(it => parseInt(it, 16));
const primes = [];
for (let n = 2; primes.length < 64; n++) if (primes.every(p => n % p)) primes.push(n);
const [H, K] = [Math.sqrt, Math.cbrt].map(root => Int32Array.from(primes, p => root(p) % 1 * 2 ** 32));
const w = new Int32Array(64);
w.set([...words.slice(10), 0, 1 << 31, 0, 0, 0, 0, 0, 288]);
const r = (x, n) => x >>> n | x << 32 - n;

// Returns the first word of the hash of the block in `w`.
function hash() {
  let a = H[0], b = H[1], c = H[2], d = H[3], e = H[4], f = H[5], g = H[6], h = H[7];
  for (let i = 0; i < 64; i++) {
    if (i > 15) {
      const x = w[i - 15], y = w[i - 2];
      w[i] = w[i - 16] + (r(x, 7) ^ r(x, 18) ^ x >>> 3) + w[i - 7] + (r(y, 17) ^ r(y, 19) ^ y >>> 10);
    }
    const s = h + (r(e, 6) ^ r(e, 11) ^ r(e, 25)) + (e & f ^ ~e & g) + K[i] + w[i] | 0;
    const t = (r(a, 2) ^ r(a, 13) ^ r(a, 22)) + (a & b ^ a & c ^ b & c) | 0;
    h = g; g = f; f = e; e = d + s | 0; d = c; c = b; b = a; a = s + t | 0;
  }
  return a + H[0];
}

// The page refreshes itself after five seconds, when waiting has become a pass. That serves slow browsers, and those in
// which the site's Content-Security-Policy forbids this script.
function work() {
  for (const end = Date.now() + 100; w[8] % 256 || Date.now() < end; w[8]++) {
    if (Math.clz32(hash()) >= words[3]) return enter(`netguard_pass=${ticket}.${w[8]}`);
  }
  setTimeout(work);
}

function enter(pass) {
  // This ends the refresh, which would go on for ever without cookies.
  stop();
  const scope = top != self && isSecureContext ? "None; Secure; Partitioned" : "Lax";
  // Browsers refuse a domain that is a public suffix, so the host gets the cookie too.
  for (const domain of ["", "DOMAIN"]) document.cookie = `${pass}; Domain=${domain}; Path=/; Max-Age=86400; SameSite=${scope}`;
  if (!document.cookie.includes(pass)) return;
  // Chromium replaces the referrer at a reload, but keeps it when it returns from another page.
  if (!self.chrome || !document.referrer || top != self) return location.reload();
  const back = `<body onload='history.back()'>`;
  onpageshow = () => location.reload();
  location = URL.createObjectURL(new Blob([back], {type: "text/html"}));
}

onload = () => setTimeout(work);

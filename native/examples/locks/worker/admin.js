// Serves /admin/GROUP/OPERATION, which checks, traces, backs up, restores and recovers a group. Every
// request needs the secret ADMIN_SECRET as its bearer token. Without it, these routes are off.

/** @typedef {import("@synodlab/synod/replicated").GroupClient} Client */

/** The address of `make play`. The parameter `playground` of a trace names another. */
const PLAYGROUND = "http://127.0.0.1:2378/";

/** @type {Record<string, (group: Client, request: Request) => Promise<unknown>>} */
const OPERATIONS = {
  "GET problems": async (group) => JSON.stringify((await group.status()).problems),
  "GET status": async (group) => JSON.stringify(await group.status()),
  "GET trace": (group, request) => {
    const publicUrl = new URL(request.url).searchParams.get("playground") ?? PLAYGROUND;
    return group.trace({ publicUrl });
  },
  "GET export": (group) => group.export(),
  "POST export": async (group, request) => group.export(await request.json()),
  "POST import": async (group, request) => group.import(await request.text()),
  "POST replace": async (group, request) => group.import(await request.text(), { replace: true }),
  "POST read": async (group, request) => {
    const answer = await group.read(await request.arrayBuffer());
    return new TextDecoder().decode(/** @type {Uint8Array} */ (answer));
  },
  "POST recover": async (group, request) => {
    const { from, ...options } = await request.json();
    return group.recover(from, options);
  },
};

/**
 * @param {Request} request
 * @param {string | undefined} secret
 * @param {(name: string) => Client} open
 */
export async function serveAdmin(request, secret, open) {
  if (!secret) return reply(403, "the admin routes are off, because ADMIN_SECRET is not set");
  if (!(await isSameSecret(request.headers.get("Authorization") ?? "", `Bearer ${secret}`)))
    return reply(403, "this route needs the header 'Authorization: Bearer <ADMIN_SECRET>'");

  const [, , name = "", verb] = new URL(request.url).pathname.split("/");
  const operation = OPERATIONS[`${request.method} ${verb}`];
  if (!operation) return reply(404, `the operations are ${Object.keys(OPERATIONS).join(", ")}`);

  try {
    const result = await operation(open(decodeURIComponent(name)), request);
    return reply(200, result ?? "done");
  } catch (error) {
    const isBadInput = [SyntaxError, TypeError, URIError].some((kind) => error instanceof kind);
    return reply(isBadInput ? 400 : 503, error);
  }
}

/**
 * Compares digests, so that the time that it takes reveals nothing about the secret.
 * @param {string} given
 * @param {string} wanted
 */
async function isSameSecret(given, wanted) {
  /** @param {string} text */
  const digest = (text) => crypto.subtle.digest("SHA-256", new TextEncoder().encode(text));
  // Only Workers have this method, so the standard types lack it.
  return Object(crypto.subtle).timingSafeEqual(await digest(given), await digest(wanted));
}

/**
 * @param {number} status
 * @param {unknown} text
 */
function reply(status, text) {
  return new Response(`${text}\n`, { status });
}

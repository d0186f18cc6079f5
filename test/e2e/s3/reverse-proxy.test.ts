/** Runs nginx, Caddy and Traefik with the configurations of the manual, and uses S3 and the web console through them. */
import { expect, test } from "bun:test";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { manualBlock, PROXIES } from "../proxies.ts";
import { TypedDocument } from "../typed.ts";

const POLICY = {
  Version: "2012-10-17",
  Statement: {
    Effect: "Allow",
    Principal: "*",
    Action: "s3:GetObject",
    Resource: "arn:aws:s3:::photos/*",
    Condition: { Bool: { "aws:SecureTransport": "true" }, IpAddress: { "aws:SourceIp": "127.0.0.9/32" } },
  },
};

for (const language of ["nginx", "caddyfile", "traefik"] as const) {
  test.if(LONG)(`S3 and the web console work behind the manual's ${language} configuration`, async () => {
    await installClients();
    using dir = scratch();
    await using guide = await TypedDocument.open("docs/operations/gateways.md");
    const [s3Port, consolePort, port] = [await freePort(), await freePort(), await freePort()];
    await guide.type("server", {
      "/data": "./data --port 7000 --domain s3.example.com",
      ":9000": `:${s3Port} --console-port ${consolePort}`,
    });
    const certificate = `${dir.path}/example.crt`;
    await guide.run(`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -out ${certificate} -keyout ${dir.path}/example.key \\
      -addext subjectAltName=DNS:localhost,DNS:photos.s3.example.com,DNS:console.example.com,DNS:tools.example.com`);
    const config = (language === "traefik" ? manualBlock("yaml routes") : guide.program(language))
      .replaceAll("/etc/tls", dir.path)
      .replace(/(?<=^|server_name |`)s3\.example\.com/, "localhost") // The AWS CLI has no option to resolve a name.
      .replace(/ssl(?=;\s+server_name console)/, "ssl default_server") // Otherwise S3 would get every unknown name.
      .replace(":9000", `:${s3Port}`)
      .replaceAll(":9001", `:${consolePort}`);
    await using proxy = Bun.spawn(PROXIES[language](config, dir.path, port), { env: { HOME: dir.path } });
    endWithThisProcess(proxy);

    const [s3, web] = [`https://localhost:${port}`, `https://console.example.com:${port}`];
    const client = (commands: string) =>
      guide.run(`export AWS_ACCESS_KEY_ID=my-key AWS_SECRET_ACCESS_KEY=my-secret AWS_REGION=us-east-1
        export AWS_ENDPOINT_URL=${s3} AWS_CA_BUNDLE=${certificate} AWS_EC2_METADATA_DISABLED=true
        curl() { command curl -4 -sS --cacert ${certificate} --resolve '*:${port}:127.0.0.1' "$@"; }
        ${commands}`);
    await client(`curl -f --retry 30 --retry-delay 1 --retry-all-errors ${s3}/minio/health/ready`);

    // A multipart upload, with a key and metadata that a proxy could normalize or drop.
    const object = "s3://photos/a//b +ü%2F.bin";
    const metadata = await client(`head -c 20000000 /dev/urandom > large
      aws s3 cp --quiet large '${object}' --metadata with_underscore=kept,long=${"x".repeat(1_900)}
      curl -f "$(aws s3 presign '${object}')" -D headers | cmp - large
      cat headers`);
    expect(metadata.toLowerCase()).toContain("x-amz-meta-with_underscore: kept");

    // A policy sees the client's protocol and address, and the client cannot forge the address.
    const statuses = await client(`echo hello | qdfs put -q - /photos/small
      aws s3api put-bucket-policy --bucket photos --policy '${JSON.stringify(POLICY)}'
      status() { curl -o /dev/null -w '%{http_code} ' "$@" ${s3}/photos/small; }
      status --interface 127.0.0.9
      status --interface 127.0.0.8 -H 'X-Forwarded-For: 127.0.0.9'`);
    expect(statuses.trim()).toBe("200 403");
    if (language === "nginx")
      expect(await client(`curl -f --interface 127.0.0.9 https://photos.s3.example.com:${port}/small`)).toContain("hello");

    const signIn = `-H 'Origin: ${web}' -d 'accessKey=my-key&secretKey=my-secret' ${web}/api/sign-in`;
    expect(await client(`curl -f --compressed ${web}/`)).toContain("<title>qdfs");
    expect(await client(`curl -f -i -c cookies ${signIn}`)).toMatch(/set-cookie: .*; Secure/i);
    expect(await client(`curl -f -b cookies ${web}/api/sharing`)).toContain('"endpoint":"https://s3.example.com"');
    await client(`curl -f -b cookies -H 'Origin: ${web}' -T large '${web}/api/content?path=/photos/uploaded'
      qdfs cat /photos/uploaded | cmp - large`);

    if (language === "traefik") return; // The manual has no sub-path for it.
    const tools = `https://tools.example.com:${port}`;
    expect(await client(`curl -f -L --compressed ${tools}/console`)).toContain('src="./page/');
    await client(`curl -f -c cookies -H 'Origin: ${tools}' -d 'accessKey=my-key&secretKey=my-secret' ${tools}/console/api/sign-in
      curl -f -b cookies '${tools}/console/api/content?path=/photos/uploaded' | cmp - large`);
  });
}

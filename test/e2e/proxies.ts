/** Runs nginx, Caddy and Traefik on loopback. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";

const UNPACKED = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "qdfs-proxies");

/** Returns the path of a program from its Debian package. The package is only unpacked, so that no service starts. */
export function installFromDebian(name: string, path: string): string {
  if (!existsSync(join(UNPACKED, path))) {
    mkdirSync(UNPACKED, { recursive: true });
    const download = `apt-get download ${name} || { flock /var/lib/apt apt-get update && apt-get download ${name}; }`;
    run(["bash", "-euc", `cd "$0"; ${download}; dpkg-deb -x ${name}_*.deb .; rm ${name}_*.deb`, UNPACKED]);
  }
  return join(UNPACKED, path);
}

/** Returns the directory of a package from conda-forge, for programs that Debian lacks or has only in an old version. */
export function installFromConda(name: string, version: string): string {
  const prefix = join(UNPACKED, `${name}-${version}`);
  if (!existsSync(join(prefix, "bin")))
    run(["micromamba", "create", "-y", "-p", prefix, "-c", "conda-forge", `${name}=${version}`]);
  return prefix;
}

/** The code block with this mark, such as `yaml routes`, on a page of the manual. */
export function manualBlock(mark: string, page = "docs/operations/gateways.md"): string {
  const [, rest] = readFileSync(join(ROOT, page), "utf8").split(`\`\`\`${mark}\n`);
  if (rest === undefined) throw new Error(`the page has no block that is marked ${mark}`);
  return rest.slice(0, rest.indexOf("```"));
}

/** Makes nginx a single process. As root, it would look for the group `nobody`, which Debian lacks. */
export function nginxPreamble(dir: string): string {
  return `${process.getuid?.() === 0 ? "user root; " : ""}daemon off; master_process off; pid ${dir}/pid; events {}`;
}

/** Each function writes the manual's configuration into `dir`, moved to a port of loopback, and returns the command to run. */
export const PROXIES = {
  nginx(config: string, dir: string, port: number, program = installFromDebian("nginx", "usr/sbin/nginx")): string[] {
    const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${dir}/${kind};`);
    const servers = config.replaceAll("listen 443", `listen 127.0.0.1:${port}`);
    const http = `http { access_log off; ${temporary.join(" ")}\n${servers} }`;
    writeFileSync(join(dir, "config"), `${nginxPreamble(dir)} ${http}`);
    return [program, "-e", "stderr", "-c", join(dir, "config")];
  },
  traefik(routes: string, dir: string, port: number, entryPoint = "https"): string[] {
    const config = manualBlock("yaml static")
      .replace("https:", `${entryPoint}:`)
      .replace(":443", `127.0.0.1:${port}`)
      .replace("/etc/traefik", dir);
    writeFileSync(join(dir, "traefik.yml"), `${config}global: { checkNewVersion: false, sendAnonymousUsage: false }\n`);
    writeFileSync(join(dir, "qdfs.yml"), routes);
    return [join(installFromConda("traefik", "3.7.1"), "bin/traefik"), "--configFile", join(dir, "traefik.yml")];
  },
  caddyfile(config: string, dir: string, port: number): string[] {
    const options = ["admin off", "auto_https disable_redirects", "default_bind 127.0.0.1", `https_port ${port}`];
    writeFileSync(join(dir, "config"), `{\n${options.join("\n")}\nlog {\nlevel ERROR\n}\n}\n${config}`);
    return [installFromDebian("caddy", "usr/bin/caddy"), "run", "--adapter", "caddyfile", "--config", join(dir, "config")];
  },
};

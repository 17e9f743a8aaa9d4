#!/usr/bin/env bash
# Fills /image with all the files of an image; a step of the Dockerfile, run in /build.
#   --arch amd64|arm64   --bytecode yes|no   --extras of the package, with commas
#   --debian, --python   further packages    --kind worker|server: a worker leaves out Jupyter
#   --argument           the build argument that sets the extras, which error messages name
# INTERPRETER names Debian's package of Python. It also runs here, since bytecode must match it.
set -euo pipefail
arch="" bytecode=yes extras="" debian="" python="" kind=server argument=SERVER_EXTRAS
while [ $# -gt 0 ]; do
  printf -v "${1#--}" %s "$2"
  shift 2
done
case $arch in
  amd64) machine=x86_64 ;;
  arm64) machine=aarch64 ;;
  *) echo "Unsupported architecture '$arch'; expected amd64 or arm64." >&2 && exit 2 ;;
esac
wheels=("$PWD"/visualgriddev-*.whl)
if [ ${#wheels[@]} != 1 ] || [ ! -f "${wheels[0]}" ]; then
  echo "Found ${wheels[*]##*/} in dist; expected one wheel. Empty dist and run: make build" >&2
  exit 2
fi
root=/image venv=/opt/vgd
interpreter=$INTERPRETER
glibc=2_40 # the newest that uv knows; Debian's is newer, and runs the same wheels

export APT_LISTS=$PWD/apt
small_install() { # module, function, paths: a step of the small install, from the wheel itself
  PYTHONPATH=${wheels[0]} "$interpreter" -c "import pathlib, sys; from vgd_kernel.small_install.$1 import $2
$2(*map(pathlib.Path, sys.argv[1:]))" "${@:3}"
}
wheel=${wheels[0]} without=/dev/null
if [ "$kind" = worker ]; then
  small_install wheel write_small_wheel "$wheel" small
  wheel=$PWD/small/${wheel##*/} without=excludes.txt
  echo etcd3gw >$without # in the extra mesh, for servers that share their state
fi

# Debian. What is left out only sets packages up, or serves git's commands that are in Perl.
# shellcheck disable=SC2086  # a list of words
LEAVE_OUT="debconf dpkg init-system-helpers liberror-perl perl systemd" \
  ./unpack-debian.sh $root "$arch" "$interpreter" libstdc++6 busybox ca-certificates netbase tini $debian
for applet in sh awk basename cat chmod clear cp cut date df dirname du echo env false find grep gzip \
  head hostname id kill less ln ls mkdir mktemp mv printf ps pwd readlink rm rmdir sed sleep sort \
  stat tail tar tee test touch tr true uname uniq unzip vi wc which whoami xargs; do
  [ -e "$root/usr/bin/$applet" ] || ln -s busybox "$root/usr/bin/$applet"
done
cat $root/usr/share/ca-certificates/mozilla/*.crt >$root/etc/ssl/certs/ca-certificates.crt
ln -sf /etc/ssl/certs/ca-certificates.crt $root/usr/lib/ssl/cert.pem
printf '%s\n' root:x:0:0::/:/usr/bin/false vgd:x:1000:1000::/var/lib/vgd:/usr/bin/sh >$root/etc/passwd
printf '%s\n' root:x:0: vgd:x:1000: >$root/etc/group
cp /etc/os-release /etc/debian_version $root/etc/
install -d -o 1000 -g 1000 $root/var/lib/vgd $root/home/jovyan

# Python, in the versions and with the hashes of the lock. It is installed where it will lie, since
# programs name their interpreter by its path. The system's packages are on so that `pip install`
# in a notebook may write to the home.
export UV_CACHE_DIR=/cache/uv UV_LINK_MODE=copy SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt
uv/bin/uv venv --quiet --python "$interpreter" --no-python-downloads $venv
# shellcheck disable=SC2086
uv/bin/uv pip install --quiet --python $venv/bin/python --only-binary :all: \
  --python-platform "$machine-manylinux_$glibc" --constraints requirements.lock --excludes "$without" \
  "visualgriddev[$extras] @ file://$wheel" $python
packages=$venv/lib/$interpreter/site-packages
printf 'ARGUMENT = "%s"\nEXTRAS = "%s"\n' "$argument" "$extras" >"$packages/_vgd_image.py"
small_install trimming remove_tests_and_sources "$packages"
rm -f $venv/.lock
if [ "$kind" = worker ]; then
  rm -r $venv/share "$packages"/vgd_kernel/notebook/static/{extras,panels,widget}.*
  find "$packages/vgd_kernel" -name '*.pyi' -delete
  rm -r "$root/usr/lib/$interpreter"/{pydoc_data,test} # the topics of help(), and test support
  rm "$root/usr/lib/$interpreter"/lib-dynload/{_ctypes_test,_test,_xxtestfuzz,xx}*.so # for CPython's own tests
  small_install trimming strip_libraries "$packages"
fi
ln -sf "/usr/bin/$interpreter" $venv/bin/python
printf '%s\n' "home = /usr/bin" "include-system-site-packages = true" >$venv/pyvenv.cfg
install vgd-health $venv/bin/
mkdir -p $root/opt $root/usr/share/visualgriddev
mv $venv $root/opt/

# Nothing can be written at run time, so every start would compile it all again. Unchecked, because
# builders do not keep the times of files. Some packages ship files that are no Python, as templates.
if [ "$bytecode" = yes ]; then
  unused='/(pydoc_data|pydantic/v1|semconv/_incubating)/'
  [ "$kind" != worker ] || unused+='|/(dask/(array|dataframe)|distributed/dashboard|vgd_server|hub/web_service)/'
  [ "$kind" != worker ] || unused+='|/vgd_kernel/(testing|features/(assistants|backup|kubernetes)|.*(notebook|routes))/'
  [ "$kind" != worker ] || unused+='|/(dask/bag|fsspec/implementations|websockets/(legacy|sync)|jobs/exporting|hub/usage)/'
  [ "$kind" != worker ] || unused+='|/(cffi|pycparser)/' # they only build extensions
  [ "$kind" != worker ] || unused+="|/$interpreter/(xmlrpc/|encodings/(cp|mac_)|(_pydecimal|_pyio|doctest|mailbox|turtle)[.]py)"
  [ "$kind" != worker ] || unused+="|/$interpreter/(_pydatetime|imaplib|optparse|pickletools)[.]py"
  [ "$kind" != worker ] || unused+="|/$interpreter/(_pyrepl/|unittest/|(bdb|pdb|pydoc)[.]py)" # for developers
  [ "$kind" != worker ] || unused+='|/(websockets/trio/|anyio/_backends/_trio[.]py|utils_test[.]py)'
  [ -d "$root$packages/pandas" ] || unused+='|/features/tables/(comparison|formats|inspection|lineage|pandas_helpers|plan|watching)/'
  # Bytecode without column numbers is smaller, and tracebacks still show their lines.
  [ "$kind" != worker ] || export PYTHONNODEBUGRANGES=1
  "$interpreter" -W ignore -m compileall -qq -j 0 --invalidation-mode unchecked-hash -s $root -p / -x "$unused" \
    "$root/usr/lib/$interpreter" "$root$packages" || true
fi
"$interpreter" sbom.py $root "$root$packages" package-lock.json >$root/usr/share/visualgriddev/sbom.cdx.json

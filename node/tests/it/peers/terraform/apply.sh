#!/usr/bin/env bash
# Validates the modules with Terraform and OpenTofu, runs their tests, and applies them to moto. All that happens in a
# network that has only loopback, so neither AWS nor a registry of providers can be reached.
# Arguments: the root module, the directory aws of a plan, the program that starts moto.
set -euo pipefail
modules=$1 planned=$2 moto=$3
here=$(cd "$(dirname "$0")" && pwd)

if [ $# = 3 ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  conda=$(command -v micromamba || command -v mamba || command -v conda) ||
    { echo "this test takes Terraform from conda-forge: put micromamba on PATH" >&2; exit 1; }
  "$conda" create --yes --quiet --no-deps --override-channels --channel conda-forge --prefix "$work/env" \
    terraform=1.15.5 opentofu=1.11.5 terraform-provider-aws=6.46.0
  unshare --net env -i PATH="$work/env/bin:$PATH" HOME="$work" bash "$0" "$modules" "$planned" "$moto" "$work"
  exit
fi

work=$4
ip link set lo up
export CHECKPOINT_DISABLE=1 TF_INPUT=0 TF_IN_AUTOMATION=1 TF_CLI_ARGS=-no-color AWS_EC2_METADATA_DISABLED=true
export AWS_ENDPOINT_URL=http://127.0.0.1:5000 AWS_ACCESS_KEY_ID=testing AWS_SECRET_ACCESS_KEY=testing
cp -al "$work/env/plugins/registry.terraform.io" "$work/env/plugins/registry.opentofu.org"

for program in tofu terraform; do
  mkdir "$work/$program"
  cd "$work/$program"
  # Not the state and the variables of somebody who uses the modules in place.
  cp -r "$modules"/{*.tf,modules,tests} "$planned/terraform.tfvars.json" .
  "$program" fmt -check -diff -recursive
  "$program" init -plugin-dir "$work/env/plugins" > /dev/null
  "$program" validate
  "$program" test
done

account=("$(dirname "$moto")/../moto-server/bin/python" "$here/account.py")
"${account[@]}" serve > "$work/moto.log" 2>&1 &
trap "kill $!" EXIT
"${account[@]}" prepare > own.auto.tfvars.json
# For the tags of a bucket, the provider puts the account's number before the endpoint's host.
export HTTP_PROXY=$AWS_ENDPOINT_URL NO_PROXY=127.0.0.1
terraform apply -auto-approve -parallelism 40 | grep -A 70 "^Apply complete"
"${account[@]}" check "$planned"
"${account[0]}" "$here/maintenance.py" "$modules/../manual/operations/cluster-planning.md"
terraform destroy -auto-approve -parallelism 40 | tail -n 1

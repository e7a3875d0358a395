//! Finds the image that a reference means, and reads as little as possible if the cache has it.

use crate::{
    Cache, Digest, Error, Image, Problem, Progress,
    compression::Format,
    label::{Label, Wanted},
    manifest, paths,
    progress::{Reporter, Step},
    reference::{Reference, may_hold_images},
    source::Source,
    tool::Tool,
};
use std::{
    env,
    fs::File,
    io,
    os::unix::fs::{FileExt, MetadataExt},
    path::{Path, PathBuf},
};

/// Where a name is looked up, in this order.
#[derive(Default)]
pub(crate) struct Places {
    pub paths: Vec<PathBuf>,
    pub tools: Vec<Tool>,
}

impl Cache {
    /// `reference` is a name, or a path relative to `base`: see docs/reference/images.md. It blocks while it unpacks.
    pub fn load(&self, reference: &str, base: &Path, progress: &mut dyn FnMut(Progress)) -> Result<Image, Error> {
        let paths = env::var_os("WHITEWATER_IMAGES").unwrap_or_default();
        let places = Places {
            paths: env::split_paths(&paths).filter(|path| !path.as_os_str().is_empty()).collect(),
            tools: vec![Tool("docker".into()), Tool("podman".into())],
        };
        self.load_among(&places, reference, base, progress)
    }

    pub(crate) fn load_among(
        &self,
        places: &Places,
        reference: &str,
        base: &Path,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<Image, Error> {
        self.remove_leftovers();
        if let Some(image) = reference.parse().ok().and_then(|digest| self.get(&digest)) {
            return Ok(image);
        }
        let mut loader = Loader { cache: self, reporter: Reporter::new(reference, progress) };
        match Reference::parse(reference, base) {
            Some(Reference::Path { path, tag }) => {
                loader.path(&path, tag.map_or(Wanted::Only, Wanted::Tag)).map_err(|problem| problem.of(reference))
            }
            Some(Reference::Name) => loader.name(reference, places),
            None => Err(Error::InvalidReference(reference.to_owned())),
        }
    }
}

struct Loader<'a> {
    cache: &'a Cache,
    reporter: Reporter<'a>,
}

impl Loader<'_> {
    fn name(&mut self, name: &str, places: &Places) -> Result<Image, Error> {
        for place in &places.paths {
            for path in sources_in(place).map_err(|problem| problem.of(name))? {
                match self.path(&path, Wanted::Name(name)) {
                    Err(Problem::UnknownTag(_) | Problem::NoImage) => {}
                    // To go on after a damaged archive could mean to test another image of this name.
                    result => return result.map_err(|problem| problem.of(format!("{}:{name}", path.display()))),
                }
            }
        }
        let mut answers = Vec::new();
        for tool in &places.tools {
            match tool.image_id(name) {
                Some(Ok(id)) => return self.saved(tool, &id).map_err(|problem| problem.of(name)),
                Some(Err(answer)) => answers.push((tool.name(), answer)),
                None => {}
            }
        }
        Err(Error::Missing { name: name.to_owned(), answers })
    }

    fn saved(&mut self, tool: &Tool, id: &Digest) -> Result<Image, Problem> {
        let subject = format!("{id} {}", env::consts::ARCH);
        if let Some(image) = self.cache.get(id).or_else(|| self.noted_image(&subject)) {
            return Ok(image);
        }
        let source = tool.save(id, &self.cache.work_folder()?, &mut self.reporter)?;
        let image = self.image(&source, Wanted::Only)?;
        self.cache.note(&subject, &image.digest);
        Ok(image)
    }

    fn path(&mut self, path: &Path, wanted: Wanted) -> Result<Image, Problem> {
        let metadata = path.metadata().map_err(Problem::reading(path))?;
        if metadata.is_dir() {
            return self.image(&Source::Folder(path.to_owned()), wanted);
        }
        if !metadata.is_file() {
            return Err(Problem::NoImage);
        }
        match File::open(path).and_then(Format::of).map_err(Problem::reading(path))? {
            Format::Unknown => Err(Problem::NoImage),
            Format::Tar => self.image(&Source::in_place(path)?, wanted),
            format => self.compressed(path, format, wanted),
        }
    }

    fn compressed(&mut self, path: &Path, format: Format, wanted: Wanted) -> Result<Image, Problem> {
        let file = File::open(path).map_err(Problem::reading(path))?;
        let version = version_of(&file).map_err(Problem::reading(path))?;
        let subject = format!("{version} {wanted:?} {}", env::consts::ARCH);
        if let Some(image) = self.noted_image(&subject) {
            return Ok(image);
        }
        if let Some(labels) = self.cache.recall::<Vec<Label>>(&version) {
            wanted.best_match(&labels)?;
        }
        let mut start = File::open(path).map_err(Problem::reading(path))?;
        if Format::of(format.decoder(&mut start)?).map_err(Problem::in_stream)? != Format::Tar {
            return Err(Problem::NoImage);
        }
        let folder = self.cache.work_folder()?;
        self.reporter.begin(Step::Reading);
        let source = Source::copied(&mut self.reporter.counting(format.decoder(&mut &file)?), &folder)?;
        self.cache.note(&version, &manifest::labels(&source)?);
        let image = self.image(&source, wanted)?;
        self.cache.note(&subject, &image.digest);
        Ok(image)
    }

    fn noted_image(&self, subject: &str) -> Option<Image> {
        self.cache.get(&self.cache.recall(subject)?)
    }

    fn image(&mut self, source: &Source, wanted: Wanted) -> Result<Image, Problem> {
        self.cache.add(source, manifest::choose(source, wanted)?, &mut self.reporter)
    }
}

fn sources_in(place: &Path) -> Result<Vec<PathBuf>, Problem> {
    if place.is_file() || may_hold_images(place) {
        return Ok(vec![place.to_owned()]);
    }
    let mut sources = paths::sorted_children(place).map_err(Problem::reading(place))?;
    sources.retain(|path| may_hold_images(path));
    Ok(sources)
}

/// Differs after each change of a compressed file. Its end has a checksum, for changes within one tick of the clock.
fn version_of(file: &File) -> io::Result<String> {
    let found = file.metadata()?;
    let mut end = vec![0; found.len().min(4096) as usize];
    let offset = found.len() - end.len() as u64;
    file.read_exact_at(&mut end, offset)?;
    let changed = (found.ctime(), found.ctime_nsec(), found.mtime());
    Ok(format!("{} {} {changed:?} {}", found.ino(), found.len(), Digest::of(&end)))
}
